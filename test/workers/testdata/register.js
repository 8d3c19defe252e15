// Registers a slash command without a client, as most discord.js bots do in a script of their own.
'use strict';

const { REST, Routes, SlashCommandBuilder } = require('discord.js');

const rest = new REST().setToken('the token of config.json');
const body = [new SlashCommandBuilder().setName('registered').setDescription('From a script').toJSON()];
rest.put(Routes.applicationCommands(process.argv[2]), { body }).then(async (answer) => {
  console.log(`registered ${answer.length}`);
  await logIn();
});

/** Some scripts log in, to find their guilds. */
async function logIn() {
  const { Client, Events } = require('discord.js');
  const client = new Client({ intents: ['Guilds'] });
  client.once(Events.ClientReady, () => {
    console.log(`has guilds: ${client.guilds.cache.size > 0}`);
    client.destroy();
  });
  await client.login(process.env.DISCORD_TOKEN);
}
