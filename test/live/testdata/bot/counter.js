// Answers !count with a greeting from its environment, and a number that it keeps in a file.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { Client } = require('discord.js');

const file = process.env.COUNT_FILE ?? path.join(__dirname, 'data', 'count.json');
// Without botnode, nothing else leads it to the simulated Discord.
const rest = fs.existsSync('/without-botnode') ? { api: 'http://127.0.0.1:7400/api' } : {};
const client = new Client({ intents: ['Guilds', 'GuildMessages', 'MessageContent'], rest });

client.on('messageCreate', async (message) => {
  if (message.content === '!count') {
    const count = Number(fs.readFileSync(file, 'utf8')) + 1;
    fs.writeFileSync(file, String(count));
    await message.channel.send(`${process.env.GREETING} ${count}`);
  }
});

client.once('ready', () => console.log('logged in'));
client.login(process.env.DISCORD_TOKEN);
