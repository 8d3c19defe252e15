// An ordinary discord.js bot, which knows nothing of botnode.
'use strict';

const { Client, Events, GatewayIntentBits } = require('discord.js');

const client = new Client({
  intents: [GatewayIntentBits.Guilds, GatewayIntentBits.GuildMessages, GatewayIntentBits.MessageContent],
});

client.on(Events.MessageCreate, async (message) => {
  if (!message.author.bot && message.content.startsWith('!ping ')) {
    await message.channel.send(message.content.replace('!ping', 'pong'));
  }
});

client.login(process.env.DISCORD_TOKEN);
