// Tells the bot that botnode runs from any other bot whose token the program may use. Only the requests of botnode's
// bot go to the node.
//
// The first part of a token is the bot's user id in base64. The key, which botnode gives the program in place of the
// real token, has the same form. A value that doesn't look like a token is taken for a placeholder, and stands for
// botnode's bot.
'use strict';

const { key, simulated } = require('./environment.cjs');

const TOKEN = /^(?:Bot\s*)?([\w-]+)=*\.[\w-]{6,}\.[\w-]{27,}$/i;
const BOT = /^Bot(?: |$)/i;

/**
 * Returns the user id in a token, or undefined if the value isn't a token.
 * @param {unknown} token
 */
function userOf(token) {
  const id = Buffer.from(TOKEN.exec(String(token).trim())?.[1] ?? '', 'base64url').toString();
  return /^\d{15,20}$/.test(id) ? id : undefined;
}

/** The user id of botnode's bot. */
const own = userOf(key);
/**
 * The user id with which the program may log in. With a simulated Discord, the simulated bot stands in for whichever
 * bot logs in first.
 */
let played = simulated ? undefined : own;

/**
 * Throws if a client or a sharding manager is about to log in as another bot.
 * @param {unknown} token
 */
function checkLogin(token) {
  const user = userOf(token);
  played ??= user;
  if (!user || user === played) return;
  throw new Error(`botnode runs this program as bot ${played}, but it logs in with a token of bot ${user}: ` +
    'give the node and the program the same token, and run each bot as a program of its own');
}

/**
 * Reports whether an Authorization header stands for botnode's bot. With a simulated Discord, it throws for the token
 * of another bot, since that request would go to the real Discord.
 * @param {string} authorization
 */
function isOwn(authorization) {
  if (authorization.includes(key)) return true;
  if (!BOT.test(authorization)) return false;
  const user = userOf(authorization);
  if (!user || user === own || user === played) return true;
  if (!simulated) return false;
  if (!played) return true; // nobody has logged in yet, so it may be the token of the bot that will
  throw new Error(`botnode simulates Discord for bot ${played}, and sends no request with a token of bot ${user}`);
}

/**
 * Reports whether a value is a token of botnode's bot.
 * @param {unknown} value
 */
function isOwnToken(value) {
  const user = userOf(value);
  return Boolean(user) && (user === own || user === played);
}

/**
 * Reports whether an Authorization header must not reach the real Discord: it has the key, or any bot's token during a
 * simulation.
 * @param {unknown} authorization
 */
function isPrivate(authorization) {
  if (String(authorization).includes(key)) return true;
  return simulated && BOT.test(String(authorization));
}

module.exports = { checkLogin, isOwn, isOwnToken, isPrivate };
