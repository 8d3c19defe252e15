// Hooks discord.js when the program has loaded it. The two ways to start a bot, Client.login and ShardingManager.spawn,
// are always hooked: they first open the link to the botnode node, and then log in there with the node's key in place
// of the bot's token. The hooks that follow events are added only if this version of discord.js has all they need.
'use strict';

const { hookBroadcasts, hookEval } = require('./broadcast.cjs');
const { shardsOf, watchChild } = require('./child.cjs');
const { key, isExec } = require('./environment.cjs');
const { hookGateway } = require('./gateway.cjs');
const link = require('./link.cjs');
const { hookListeners } = require('./listeners.cjs');
const { waitAsForDiscord } = require('./loading.cjs');
const { hookSlot, prepareManager, waitAWhile } = require('./managers.cjs');
const { findLacking, findLimits, isLike15 } = require('./names.cjs');
const { copyOutput } = require('./printed.cjs');
const { addClient } = require('./redirect.cjs');
const { eventKey } = require('./reruns.cjs');
const { hookRest } = require('./rest.cjs');
const { checkLogin } = require('./tokens.cjs');

/** The oldest major version that the add-on fits, and the newest. */
const MAJOR = 14;
const NEWEST_MAJOR = 15;

/**
 * Makes Client.login wait for the link to the node, and log in with the key.
 * @param {any} library
 * @param {(client: any) => Promise<void>} open opens the link
 */
function hookLogin({ Client }, open) {
  const login = Client?.prototype.login;
  if (!login) return;
  /** @this {any} */
  Client.prototype.login = async function (/** @type {unknown} */ given) {
    const token = given ?? this.token;
    // If checkLogin refuses this client, its requests must not go out as those of botnode's bot.
    this.rest?.setToken?.(token);
    checkLogin(token);
    this.token = key;
    this.rest?.setToken?.(key); // the program may send requests without waiting for the login
    addClient(this);
    await open(this);
    await waitAsForDiscord();
    return login.call(this, link.keyOfProcess());
  };
}

/**
 * Gives a ShardingManager's process a link to the node, too. With that link it ends when the node does, and puts off
 * SIGTERM until its shards have finished their events.
 * @param {any} library
 * @param {() => Promise<void>} open
 */
function hookManager({ ShardingManager }, open) {
  const { spawn, createShard, _performOnShards: perform } = ShardingManager?.prototype ?? {};
  if (!spawn) return;
  /** @type {Promise<unknown> | undefined} is set while the manager starts its shards */
  let spawning;
  ShardingManager.prototype.spawn = async function (/** @type {object | undefined} */ options) {
    checkLogin(this.token);
    this.token = key;
    await open();
    await prepareManager(this);
    spawning = spawn.call(this, { ...options, delay: 0 });
    return spawning?.finally(() => (spawning = undefined));
  };
  if (!createShard || !perform) return;
  ShardingManager.prototype.createShard = function (/** @type {unknown[]} */ ...args) {
    // This listener comes before the program's, which may start the shard.
    this.prependOnceListener('shardCreate', (/** @type {any} */ shard) => {
      hookSlot(shard, () => shard.process, [shard.id], this.totalShards);
    });
    return createShard.apply(this, args);
  };
  // The first shards have events while the others still start. discord.js would refuse their requests for all shards.
  ShardingManager.prototype._performOnShards = async function (/** @type {unknown[]} */ ...args) {
    if (spawning && !this.shards.has(args[2])) await waitAWhile(spawning);
    return perform.apply(this, args);
  };
}

/**
 * Marks the nonces that discord.js makes up with its option enforceNonce. A rerun would have other ones, so the node
 * replaces them. It keeps all others.
 * @param {any} library
 */
function markNonces({ MessagePayload }) {
  const resolveBody = MessagePayload?.prototype.resolveBody;
  if (!resolveBody) return;
  /** @this {any} */
  MessagePayload.prototype.resolveBody = function () {
    const wasResolved = Boolean(this.body);
    const result = resolveBody.call(this);
    const isMadeUp = !wasResolved && this.body?.nonce && this.options.nonce === undefined;
    if (isMadeUp) this.body.nonce = `bn-_${this.body.nonce}`;
    return result;
  };
}

/**
 * Returns warnings of what may go wrong with this version of discord.js.
 * @param {any} library
 * @param {string} name the library's name and version
 * @returns {string[]}
 */
function findWarnings(library, name) {
  const warnings = [];
  if (parseInt(library.version, 10) > NEWEST_MAJOR) {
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
  // The warnings are found now, before the hooks hide the source of discord.js. They are printed only at the first
  // login, since a dependency of the bot may load its own copy of discord.js and never log in with it.
  const warnings = findWarnings(library, name);
  const limits = findLimits(library);
  /** @type {import('./link.cjs').Welcome} */
  let welcome = {};
  const open = async (/** @type {any} */ client = {}) => {
    if (major < MAJOR) throw new Error(`botnode can't run ${name}: install discord.js ${MAJOR}`);
    if (isExec) return;
    for (const warning of warnings.splice(0)) link.say(warning);
    welcome = await link.open({ library: name, lacks, limits, ...shardsOf(client) });
    if (welcome.copy) watchChild();
    if (welcome.keeps_output) copyOutput();
  };
  hookRest(library, file); // in case the loading of @discordjs/rest itself wasn't seen
  hookLogin(library, open);
  hookManager(library, open);
  Object.assign(globalThis, { botnode: { eventKey } });
  if (lacks || isExec) return;
  markNonces(library);
  hookListeners(library, isLike15(library));
  hookBroadcasts(library.ShardClientUtil?.prototype, false);
  hookEval(library);
  hookGateway(library, () => welcome);
}

module.exports = { hookLibrary };
