// Hooks what the ShardingManager of discord.js and the ClusterManager of discord-hybrid-sharding have in common. Each
// keeps an object for each of its children, which one calls a Shard and the other a Cluster. It is called a slot here,
// since it outlasts the processes that it starts.
'use strict';

const children = /** @type {any} */ (require('node:child_process'));
const { once } = require('node:events');
const { setTimeout: sleep } = require('node:timers/promises');
const { repeatAfterLoss } = require('./channel.cjs');
const { spread } = require('./environment.cjs');
const { describeLaunch } = require('./launch.cjs');
const { say } = require('./link.cjs');
const { RemoteChild, SpreadManager } = require('./spreadmanager.cjs');

/** How long a slot waits for the end of its last process, and a request for the start of all children. */
const PATIENCE_MS = 60_000;
/** The longest time that setTimeout accepts. */
const LONGEST_MS = 2 ** 31 - 1;

/** @type {SpreadManager | undefined} */
let spreadManager;

/**
 * Is called before a manager starts its children. If they are to be spread, it returns when this manager may do that.
 * @param {{ mode: string }} manager
 */
async function prepareManager({ mode }) {
  if (!spread.dir) return;
  if (mode !== 'process') {
    say(`worker_parts is set, but threads can't run on other machines: give the manager the mode "process"`);
    return;
  }
  spreadManager ??= new SpreadManager();
  await spreadManager.active;
}

/**
 * Waits for a promise, but no longer than PATIENCE_MS. It doesn't matter whether the promise is rejected.
 * @param {Promise<unknown>} promise
 */
async function waitAWhile(promise) {
  const timeout = new AbortController();
  const patience = sleep(PATIENCE_MS, undefined, { ref: false, signal: timeout.signal });
  await Promise.race([promise, patience]).catch(() => {});
  timeout.abort();
}

/**
 * Returns the timeout for a slot's spawn that never ends. A library doesn't wait at all if it is -1 or Infinity.
 * @param {number | undefined} timeout
 */
function withoutEnd(timeout) {
  return timeout === -1 || timeout === Infinity ? timeout : LONGEST_MS;
}

/**
 * Makes a slot start its next process only when its last one has ended. The add-on puts SIGTERM off until that process
 * has finished its events, and the next one must not load data that the last one has yet to save.
 * @param {any} slot
 * @param {() => any} childOf returns the slot's process
 */
function hookLocalSlot(slot, childOf) {
  const spawn = slot.spawn;
  /** @type {any} */
  let last;
  let isFirst = true;
  slot.spawn = async (/** @type {number | undefined} */ timeout) => {
    const isEnding = last?.killed && last.exitCode === null && last.signalCode === null;
    if (isEnding) await waitAWhile(once(last, 'exit'));
    // The first login may wait for the sessions and guilds of all shards, for longer than a library allows one shard.
    const started = spawn.call(slot, isFirst ? withoutEnd(timeout) : timeout);
    isFirst = false;
    last = childOf();
    return started;
  };
}

/**
 * Makes a slot have its process started by the nodes.
 * @param {SpreadManager} manager
 * @param {any} slot
 * @param {() => any} childOf
 * @param {import('./spreadmanager.cjs').Part} part
 */
function hookSpreadSlot(manager, slot, childOf, part) {
  const spawn = slot.spawn;
  let isRevived = false;

  // The nodes restart a part whatever the manager's settings are, so the slot has to follow.
  const revive = () => {
    if (childOf()) return;
    slot.spawn(-1).catch((/** @type {Error} */ error) => say(`can't adopt shards ${part.shards}: ${error.message}`));
    isRevived = true;
  };
  const fork = (/** @type {string} */ file, /** @type {string[]} */ args, /** @type {any} */ options) => {
    const child = manager.fork(part, describeLaunch(file, args ?? [], options ?? {}), Boolean(options?.silent));
    child.losses.on('lost', () => {
      // discord.js remembers each open request by its text, and would never send that text again.
      slot._evals?.clear();
      slot._fetches?.clear();
      const hasExited = child.exitCode !== null || child.signalCode !== null;
      if (hasExited && !child.killed) revive();
    });
    return child;
  };

  slot.spawn = (/** @type {number | undefined} */ timeout) => {
    if (isRevived && childOf()) return Promise.resolve(childOf()); // the program's own handler of the exit comes late
    isRevived = false;
    const original = children.fork;
    children.fork = (/** @type {[string, string[], any]} */ ...args) => {
      children.fork = original; // a listener of the slot may fork something else
      return fork(...args);
    };
    try {
      // The nodes decide how long a start may take, and try again. A timeout here would end the manager.
      return spawn.call(slot, withoutEnd(timeout));
    } finally {
      children.fork = original;
    }
  };

  const watch = () => (childOf() instanceof RemoteChild ? childOf().losses : undefined);
  for (const name of ['eval', 'fetchClientValue'].filter((method) => slot[method])) {
    const request = slot[name];
    slot[name] = (/** @type {unknown[]} */ ...args) => repeatAfterLoss(watch, async () => request.apply(slot, args));
  }
}

/**
 * Hooks a slot that a manager has just made.
 * @param {any} slot
 * @param {() => any} childOf returns the slot's process, if it has one
 * @param {number[]} shards
 * @param {number} total
 */
function hookSlot(slot, childOf, shards, total) {
  if (!spreadManager) return hookLocalSlot(slot, childOf);
  hookSpreadSlot(spreadManager, slot, childOf, { shards: [...shards].sort((a, b) => a - b), total });
}

module.exports = { hookSlot, prepareManager, waitAWhile };
