// Hooks the manager of the package discord-hybrid-sharding. The manager is a process that starts the bot's shards in
// child processes, which it calls clusters. It may never load discord.js, and so needs hooks of its own.
'use strict';

const { key } = require('./environment.cjs');
const link = require('./link.cjs');
const { checkLogin } = require('./tokens.cjs');

const NAME = 'discord-hybrid-sharding';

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
 * Makes the manager log in with the node's key, and connect to the node before it starts its clusters.
 * @param {any} exported the package's exports
 */
function hookHybrid({ ClusterManager, Manager }) {
  const prototype = (ClusterManager ?? Manager)?.prototype; // version 1 calls the class Manager
  const spawn = prototype?.spawn;
  if (!spawn) return link.say(`${NAME} lacks ClusterManager.spawn, so a stop may interrupt events: upgrade botnode`);
  /** @this {any} */
  prototype.spawn = async function (/** @type {unknown[]} */ ...args) {
    checkLogin(this.token);
    this.token = key;
    // With a link of its own, the manager ends when the node does, and puts off SIGTERM until its clusters have
    // finished their events.
    link.open({ library: NAME });
    if (this.queue?.add && Array.isArray(this.queue.queue)) skipPauses(this.queue);
    else link.say(`${NAME} lacks ClusterManager.queue, so its clusters start slowly: raise --worker-start-timeout`);
    return spawn.apply(this, args);
  };
}

module.exports = { hookHybrid };
