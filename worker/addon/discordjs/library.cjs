// Hooks discord.js: its two ways to start, and the rest if this version has what that needs.
'use strict';

const { key } = require('./environment.cjs');
const { current } = require('./events.cjs');
const { hookGateway } = require('./gateway.cjs');
const link = require('./link.cjs');
const { hookListeners } = require('./listeners.cjs');
const { addClient } = require('./redirect.cjs');

/** The methods that are replaced, most of them private. Version 14.10 is the first that has them all. */
const HOOKS = [
  'WebSocketManager.attachEvents',
  'WebSocketManager.triggerClientReady',
  'Client.emit',
  'Collector.emit',
  'REST.request',
];

/**
 * Returns the first hook that the library lacks.
 * @param {any} library
 */
function findLacking(library) {
  return HOOKS.find((hook) => {
    const [type, method] = hook.split('.');
    return typeof library[type]?.prototype?.[method] !== 'function';
  });
}

/**
 * Makes login and ShardingManager wait for the link, and use the key.
 * @param {any} library
 * @param {() => Promise<void>} open opens the link
 */
function hookStart({ Client, ShardingManager }, open) {
  const login = Client.prototype.login;
  Client.prototype.login = async function () {
    this.token = key;
    this.rest.setToken?.(key); // a program may send requests without waiting for login
    addClient(this);
    await open();
    return login.call(this, key);
  };

  // The manager has a link too: it must end with the node, and keep SIGTERM until its shards have finished.
  const spawn = ShardingManager.prototype.spawn;
  ShardingManager.prototype.spawn = async function (/** @type {object | undefined} */ options) {
    this.token = key;
    await open();
    return spawn.call(this, { ...options, delay: 0 });
  };
}

/**
 * Hooks a copy of discord.js that has just been loaded.
 * @param {any} library its exports
 */
function hookLibrary(library) {
  const name = `discord.js ${library.version}`;
  const lacks = findLacking(library);
  /** @type {import('./link.cjs').Welcome} */
  let welcome = {};
  hookStart(library, async () => {
    if (parseInt(library.version, 10) < 14) throw new Error(`botnode can't run ${name}: install discord.js 14`);
    welcome = await link.open({ library: name, lacks });
  });
  Object.assign(globalThis, { botnode: { eventKey: () => current()?.key } });
  if (lacks) {
    link.say(`${name} lacks ${lacks}, so events in progress are lost when the worker stops: install the latest 14.x`);
    return;
  }
  hookListeners(library);
  hookGateway(library, () => welcome);
}

module.exports = { hookLibrary };
