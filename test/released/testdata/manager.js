// A ShardingManager, and its two children, which tell what the manager has started them with.
'use strict';

const { Client, ShardingManager } = require('discord.js');

function manage() {
  process.env.FROM_MANAGER = 'variable';
  const options = { totalShards: 2, shardArgs: ['argument'], token: process.env.DISCORD_TOKEN };
  new ShardingManager(__filename, options).spawn({ delay: 0, timeout: -1 });
}

function serve() {
  const client = new Client({ intents: ['Guilds', 'GuildMessages', 'MessageContent'] });
  const hanging = []; // so that no promise is collected
  const describe = (c) => `${c.shard.ids} ${process.argv[2]} ${process.env.FROM_MANAGER}`;
  client.on('messageCreate', async (m) => {
    if (m.content.startsWith('!hang') && process.env.HANG) {
      await new Promise((resolve) => hanging.push(resolve));
    } else if (m.content === '!children') {
      const children = await client.shard.broadcastEval(describe);
      await m.reply(`shard ${client.shard.ids} of: ${children.join(', ')}`);
    }
  });
  client.login();
}

if (process.env.SHARDING_MANAGER) {
  serve();
} else {
  manage();
}
