// Hooks discord.js: its two ways to start, and the rest if this version has what that needs.
'use strict';

const { key } = require('./environment.cjs');
const { current } = require('./events.cjs');
const { hookGateway } = require('./gateway.cjs');
const link = require('./link.cjs');
const { hookListeners } = require('./listeners.cjs');
const { findLacking, findLimits } = require('./names.cjs');
const { addClient } = require('./redirect.cjs');
const { hookRest } = require('./rest.cjs');
const { checkLogin } = require('./tokens.cjs');

/** The major version that the add-on is tested with. */
const MAJOR = 14;

/**
 * Makes login wait for the link, and use the key.
 * @param {any} library
 * @param {() => Promise<void>} open opens the link
 */
function hookLogin({ Client }, open) {
  const login = Client?.prototype.login;
  if (!login) return;
  /** @this {any} */
  Client.prototype.login = async function (/** @type {unknown} */ given) {
    const token = given ?? this.token;
    this.rest?.setToken?.(token); // a client that is refused mustn't send as the worker's bot
    checkLogin(token);
    this.token = key;
    this.rest?.setToken?.(key); // a program may send requests without waiting for login
    addClient(this);
    await open();
    return login.call(this, key);
  };
}

/**
 * Gives the manager a link too: it must end with the node, and keep SIGTERM until its shards have finished.
 * @param {any} library
 * @param {() => Promise<void>} open
 */
function hookManager({ ShardingManager }, open) {
  const spawn = ShardingManager?.prototype.spawn;
  if (!spawn) return;
  ShardingManager.prototype.spawn = async function (/** @type {object | undefined} */ options) {
    checkLogin(this.token);
    this.token = key;
    await open();
    return spawn.call(this, { ...options, delay: 0 });
  };
}

/**
 * Returns what may go wrong with a copy of discord.js.
 * @param {any} library
 * @param {string} name
 * @returns {string[]}
 */
function findWarnings(library, name) {
  const warnings = [];
  if (parseInt(library.version, 10) > MAJOR) {
    warnings.push(`${name} is untested: if the bot misbehaves, install ${MAJOR}.x or upgrade botnode`);
  }
  const lacks = findLacking(library);
  const limits = lacks ? [`${lacks}, so events in progress are lost when the worker stops`] : findLimits(library);
  return [...warnings, ...limits.map((limit) => `${name} lacks ${limit}: install the latest ${MAJOR}.x`)];
}

/**
 * Hooks a copy of discord.js that has just been loaded.
 * @param {any} library its exports
 * @param {string} file
 */
function hookLibrary(library, file) {
  const name = `discord.js ${library.version}`;
  const major = parseInt(library.version, 10);
  const lacks = findLacking(library);
  // They are found before the hooks hide the library's code, and said at its first login: a dependency of the bot may
  // load a copy of its own, and never log in with it.
  const warnings = findWarnings(library, name);
  /** @type {import('./link.cjs').Welcome} */
  let welcome = {};
  const open = async () => {
    if (major < MAJOR) throw new Error(`botnode can't run ${name}: install discord.js ${MAJOR}`);
    for (const warning of warnings.splice(0)) link.say(warning);
    welcome = await link.open({ library: name, lacks });
  };
  hookRest(library, file); // in case its own file wasn't seen
  hookLogin(library, open);
  hookManager(library, open);
  Object.assign(globalThis, { botnode: { eventKey: () => current()?.key } });
  if (lacks) return;
  hookListeners(library);
  hookGateway(library, () => welcome);
}

module.exports = { hookLibrary };
