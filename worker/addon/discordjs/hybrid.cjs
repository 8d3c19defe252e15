// Hooks the manager of the package discord-hybrid-sharding. The manager is a process that starts the bot's shards in
// child processes, which it calls clusters. It may never load discord.js, and so needs hooks of its own.
'use strict';

const { setTimeout: sleep } = require('node:timers/promises');
const { hookBroadcasts } = require('./broadcast.cjs');
const { key, spread } = require('./environment.cjs');
const link = require('./link.cjs');
const { hookSlot, prepareManager, waitAWhile } = require('./managers.cjs');
const { checkLogin } = require('./tokens.cjs');

const NAME = 'discord-hybrid-sharding';
const POLL_MS = 20;
const RAISE_TIMEOUT = 'allow more time with `botnode config set worker_start_timeout=DURATION`';

/**
 * Removes the manager's wait of seven seconds for each shard between the starts of two clusters. The wait is for
 * Discord's limit on IDENTIFY, which the botnode node doesn't have. The wait after the last cluster stays, since
 * programs take the clusters for ready when spawn returns.
 * @param {any} queue
 */
function skipPauses(queue) {
  const add = queue.add;
  queue.add = (/** @type {object} */ cluster) => {
    for (const earlier of queue.queue) earlier.timeout = 0;
    return add.call(queue, cluster);
  };
}

/**
 * Hooks the clusters that a manager makes, and has a request for all clusters wait until all of them exist. The package
 * would ask only those that it has made so far.
 * @param {any} prototype
 */
function hookClusters(prototype) {
  const { createCluster, broadcastEval } = prototype;
  if (!createCluster || !broadcastEval) return;
  prototype.createCluster = function (/** @type {unknown[]} */ ...args) {
    this.prependOnceListener('clusterCreate', (/** @type {any} */ cluster) => {
      hookSlot(cluster, () => cluster.thread?.process, cluster.shardList, cluster.totalShards);
    });
    return createCluster.apply(this, args);
  };
  prototype.broadcastEval = async function (/** @type {unknown[]} */ ...args) {
    // With a manual queue, the program may be waiting for this answer before it starts the next cluster.
    const isStarting = () => this.queue?.options?.auto && this.queue.queue.length > 0 && !this.recluster?.onProgress;
    const allExist = async () => {
      while (isStarting()) await sleep(POLL_MS, undefined, { ref: false });
    };
    if (isStarting()) await waitAWhile(allExist());
    return broadcastEval.apply(this, args);
  };
}

/**
 * Makes the manager log in with the node's key, and connect to the node before it starts its clusters.
 * @param {any} exported the package's exports
 */
function hookHybrid({ ClusterManager, Manager, ClusterClient }) {
  hookBroadcasts(ClusterClient?.prototype, true);
  const prototype = (ClusterManager ?? Manager)?.prototype; // version 1 calls the class Manager
  const spawn = prototype?.spawn;
  if (!spawn) return link.say(`${NAME} lacks ClusterManager.spawn, so a stop may interrupt events: upgrade botnode`);
  hookClusters(prototype);
  /** @this {any} */
  prototype.spawn = async function (/** @type {unknown[]} */ ...args) {
    checkLogin(this.token);
    this.token = key;
    // With a link of its own, the manager ends when the node does, and puts off SIGTERM until its clusters have
    // finished their events.
    link.open({ library: NAME });
    if (spread.dir) await prepareManager(this);
    if (this.queue?.add && Array.isArray(this.queue.queue)) skipPauses(this.queue);
    else link.say(`${NAME} lacks ClusterManager.queue, so its clusters start slowly: ${RAISE_TIMEOUT}`);
    return spawn.apply(this, args);
  };
}

module.exports = { hookHybrid };
