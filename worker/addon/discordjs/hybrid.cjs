// Hooks the manager of discord-hybrid-sharding, which may never load discord.js.
'use strict';

const { key } = require('./environment.cjs');
const link = require('./link.cjs');
const { checkLogin } = require('./tokens.cjs');

const NAME = 'discord-hybrid-sharding';

/**
 * Drops the seven seconds for each shard between clusters: the node has no limit on IDENTIFY. The pause after the
 * last one stays, since programs take the clusters for ready when spawn returns.
 * @param {any} queue
 */
function skipPauses(queue) {
  const add = queue.add;
  queue.add = (/** @type {object} */ cluster) => {
    for (const earlier of queue.queue) earlier.timeout = 0;
    return add.call(queue, cluster);
  };
}

/** @param {any} exported the package's exports */
function hookHybrid({ ClusterManager, Manager }) {
  const prototype = (ClusterManager ?? Manager)?.prototype; // version 1 has the second name
  const spawn = prototype?.spawn;
  if (!spawn) return link.say(`${NAME} lacks ClusterManager.spawn, so a stop may interrupt events: upgrade botnode`);
  /** @this {any} */
  prototype.spawn = async function (/** @type {unknown[]} */ ...args) {
    checkLogin(this.token);
    this.token = key;
    link.open({ library: NAME }); // it must end with the node, and keep SIGTERM until its clusters have finished
    if (this.queue?.add && Array.isArray(this.queue.queue)) skipPauses(this.queue);
    else link.say(`${NAME} lacks ClusterManager.queue, so its clusters start slowly: raise --worker-start-timeout`);
    return spawn.apply(this, args);
  };
}

module.exports = { hookHybrid };
