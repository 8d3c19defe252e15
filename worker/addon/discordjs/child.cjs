// Lets a process that has only some of the bot's shards start, crash and catch up by itself. The botnode node calls
// such a process a child. No supervisor sees its end or signals it alone, so the add-on does both.
'use strict';

const { isMainThread } = require('node:worker_threads');
const { describeError } = require('./events.cjs');
const link = require('./link.cjs');

/**
 * Returns the fields of the link's first message that name a client's shards. They are empty if the client has all
 * shards, and no manager.
 * @param {any} client
 * @returns {{ shards?: number[], total_shards?: number }}
 */
function shardsOf(client) {
  const isSetIn15 = client.options?.ws?.shardIds;
  const { shards, shardCount } = isSetIn15
    ? { shards: client.ws.getShardIds(), shardCount: client.ws.getShardCount() }
    : client.options ?? {};
  if (!Array.isArray(shards) || !shards.every(Number.isInteger) || !Number.isInteger(shardCount)) return {};
  const hasManager = Boolean(client.shard || process.env.CLUSTER_MANAGER);
  return hasManager || shards.length < shardCount ? { shards, total_shards: shardCount } : {};
}

let isWatched = false;

/** Is called when the node has made this process a child. */
function watchChild() {
  if (isWatched) return;
  isWatched = true;
  /** @type {{ why: string, stack?: string } | undefined} */
  let thrown;
  process.on('uncaughtExceptionMonitor', (error) => {
    const isSurvived = process.listenerCount('uncaughtException') > 0;
    thrown = describeError(error);
    if (isSurvived) setImmediate(() => (thrown = undefined)).unref(); // unless the program's handler exits at once
  });
  process.on('exit', (code) => {
    const why = [`exit status ${Number(code)}`, thrown?.why].filter(Boolean).join(': ');
    link.send({ op: 'ended', exit_code: Number(code), why, stack: thrown?.stack });
  });
  link.orders.on('stop', () => {
    if (isMainThread) process.kill(process.pid, 'SIGTERM');
    else process.exit(0); // this ends only the thread
  });
}

module.exports = { shardsOf, watchChild };
