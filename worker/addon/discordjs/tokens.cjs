// Tells the worker's bot from others. A token's first part is its user's id, and so is the key's. Whatever doesn't
// look like a token is a placeholder, and stands for the worker's bot.
'use strict';

const { key, simulated } = require('./environment.cjs');

const TOKEN = /^(?:Bot\s*)?([\w-]+)=*\.[\w-]{6,}\.[\w-]{27,}$/i;
const BOT = /^Bot(?: |$)/i;

/** @param {unknown} token */
function userOf(token) {
  const id = Buffer.from(TOKEN.exec(String(token).trim())?.[1] ?? '', 'base64url').toString();
  return /^\d{15,20}$/.test(id) ? id : undefined;
}

const own = userOf(key);
/** The user as whom the program logs in. A simulator's bot plays whichever is first. */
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
 * Reports whether an Authorization header stands for the worker's bot. It throws if that of another bot would leave
 * a simulation.
 * @param {string} authorization
 */
function isOwn(authorization) {
  if (authorization.includes(key)) return true;
  if (!BOT.test(authorization)) return false;
  const user = userOf(authorization);
  if (!user || user === own || user === played) return true;
  if (!simulated) return false;
  if (!played) return true; // it may be the real token of the bot that is played
  throw new Error(`botnode simulates Discord for bot ${played}, and sends no request with a token of bot ${user}`);
}

/**
 * Reports whether an Authorization header must not reach Discord.
 * @param {unknown} authorization
 */
function isPrivate(authorization) {
  return String(authorization).includes(key) || (simulated && BOT.test(String(authorization)));
}

module.exports = { checkLogin, isOwn, isPrivate };
