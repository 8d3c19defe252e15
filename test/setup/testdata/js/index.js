// A bot as discord.js's guide lays it out: the token in a config.json that git ignores, and one file for each command.
const { readdirSync } = require('node:fs');
const { Client, Events } = require('discord.js');
const { token } = require('./config.json');

const client = new Client({ intents: ['Guilds', 'GuildMessages', 'MessageContent'] });
const commands = readdirSync(`${__dirname}/commands`).map((file) => require(`./commands/${file}`));
client.on(Events.MessageCreate, async (message) => {
  await commands.find((command) => message.content === `!${command.name}`)?.execute(message);
});
client.login(token);
