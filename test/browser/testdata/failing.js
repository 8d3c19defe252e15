// A bot that fails in three ways.
'use strict';

const { Client } = require('discord.js');

const client = new Client({ intents: ['Guilds', 'GuildMessages', 'MessageContent'] });
client.on('error', () => {});
client.on('messageCreate', async (/** @type {import('discord.js').Message} */ message) => {
  if (message.content === 'long') await message.channel.send('x'.repeat(2001));
  else if (message.content === 'crash') await new Promise(() => setTimeout(() => new Array(-1)));
  else JSON.parse(message.content);
});
client.login();
