// Answers !ping, and !slow after three seconds.
'use strict';

const { setTimeout } = require('node:timers/promises');
const { Client } = require('discord.js');

const client = new Client({ intents: ['Guilds', 'GuildMessages', 'MessageContent'] });

client.on('messageCreate', async (message) => {
  if (message.content === '!slow') {
    console.log('begun');
    await setTimeout(3000);
    await message.channel.send('finished');
  } else if (message.content === '!ping') {
    await message.channel.send('pong');
  }
});

client.login(process.env.DISCORD_TOKEN);
