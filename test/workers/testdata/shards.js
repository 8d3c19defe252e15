// The manager of shard.js, with TOTAL shards, or one more in the version "one-more-shard". TOTAL may be "auto". With
// the argument "hybrid" it is discord-hybrid-sharding's, and gives each process two shards. It has a port, as the
// managers of real bots have for their statistics.
'use strict';

const fs = require('node:fs');
const http = require('node:http');

const { CALLS, DISCORD_TOKEN: token, PORT, TOTAL } = process.env;
const file = `${__dirname}/shard.js`;
const version = fs.existsSync(`${__dirname}/version.js`) ? require('./version.js') : '';
const totalShards = TOTAL === 'auto' ? TOTAL : Number(TOTAL) + (version === 'one-more-shard' ? 1 : 0);

function serve(manager, event, renew) {
  manager.on(event, (child) => {
    child.on('message', (received) => {
      const message = received.raw ?? received;
      if (message.renew) renew();
      if (message.shout) manager.broadcast({ shouted: message.shout });
    });
  });
  if (PORT) http.createServer().listen(PORT, '127.0.0.1');
  fs.appendFileSync(CALLS, `${process.pid} ${Date.now() * 1000} manager 0 []\n`);
}

if (process.argv[2] === 'hybrid') {
  const { ClusterManager, ReClusterManager } = require('discord-hybrid-sharding');
  const restarts = { max: 100, interval: 3_600_000 }; // by default it gives a process up after three crashes
  const manager = new ClusterManager(file, { totalShards, shardsPerClusters: 2, mode: 'process', restarts, token });
  manager.extend(new ReClusterManager());
  serve(manager, 'clusterCreate', () => manager.recluster.start({ restartMode: 'rolling', delay: 1 }));
  manager.spawn({ delay: 100, timeout: Number(process.env.SPAWN_TIMEOUT_MS ?? 600_000) });
} else {
  const { ShardingManager } = require('discord.js');
  const manager = new ShardingManager(file, { totalShards, token });
  serve(manager, 'shardCreate', () => manager.respawnAll({ shardDelay: 0, respawnDelay: 100 }));
  manager.spawn({ delay: 0, timeout: Number(process.env.SPAWN_TIMEOUT_MS ?? 600_000) });
}
