// @ts-check
// The bot of README's recording. It counts in a file, and knows nothing of botnode.
const fs = require('node:fs');
const { Client, Events } = require('discord.js');

const file = 'data/count.json';
const client = new Client({ intents: ['Guilds', 'GuildMessages', 'MessageContent'] });

client.on(Events.MessageCreate, async (message) => {
  if (message.content !== '!hello') return;
  /** @type {number} */
  const count = fs.existsSync(file) ? JSON.parse(fs.readFileSync(file, 'utf8')) + 1 : 1;
  fs.writeFileSync(file, JSON.stringify(count));
  await message.reply(`Hello, visitor ${count}`);
});

client.login(process.env.DISCORD_TOKEN);
