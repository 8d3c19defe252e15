// A bot with a job that runs ten times a second, and is recorded in the file CALLS (see ../doc.go). Once a second the
// bot also writes its process id to the channel CHANNEL. With the argument "manager" it is a ShardingManager of three
// such bots, and has a job of its own.
'use strict';

const fs = require('node:fs');
const { Client, Events, GatewayIntentBits: Intents, Routes, ShardingManager } = require('discord.js');

const { CALLS, CHANNEL, DISCORD_TOKEN: token } = process.env;

function startJob(name) {
  setInterval(() => fs.appendFileSync(CALLS, `${process.pid} ${Date.now() * 1000} job ${name} []\n`), 100);
}

if (process.argv[2] === 'manager') {
  startJob('manager');
  new ShardingManager(__filename, { totalShards: 3, token }).spawn({ delay: 0, timeout: -1 });
} else {
  const client = new Client({ intents: [Intents.Guilds] });
  const post = () => client.rest.post(Routes.channelMessages(CHANNEL), { body: { content: `${process.pid}` } });
  client.once(Events.ClientReady, () => {
    startJob(`shard-${client.ws.shards.firstKey()}`);
    setInterval(() => post().catch(console.error), 1000);
  });
  client.login(token);
}
