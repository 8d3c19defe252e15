// A bot with a command for each kind of request. It appends to the file CALLS whether the request has succeeded.
'use strict';

const { appendFileSync } = require('node:fs');
const { Client, Events, GatewayIntentBits: Intents } = require('discord.js');

const { CALLS, DISCORD_API, DISCORD_TOKEN } = process.env;
const client = new Client({ intents: [Intents.Guilds], rest: DISCORD_API ? { api: DISCORD_API } : {} });

/** @param {string} kind */
function record(kind, detail = '') {
  appendFileSync(String(CALLS), `${process.pid} 0 ${kind} 0 [${detail}]\n`);
}

/** @type {any} the message that is edited, and reacted to */
let message;

/** @type {Record<string, (interaction: any) => Promise<unknown>>} */
const commands = {
  prepare: async (interaction) => (message = await interaction.channel.send('prepared')),
  read: (interaction) => interaction.channel.fetch(),
  send: (interaction) => interaction.channel.send(interaction.id),
  upload: (interaction) => interaction.channel.send({ content: interaction.id, files: [Buffer.from('a file')] }),
  edit: (interaction) => message.edit(interaction.id),
  react: () => message.react('👍'),
  role: (interaction) => interaction.guild.roles.create({ name: interaction.id }),
  reply: (interaction) => interaction.reply(interaction.id),
  'edit-reply': (interaction) => interaction.editReply(interaction.id),
  'follow-up': (interaction) => interaction.followUp(interaction.id),
};

client.on(Events.InteractionCreate, async (interaction) => {
  if (!interaction.isChatInputCommand()) return;
  if (interaction.commandName !== 'reply') await interaction.reply('begun');
  try {
    await commands[interaction.commandName](interaction);
    record('outcome', 'succeeded');
  } catch (error) {
    record('outcome', `failed: ${String(error).split('\n')[0]}`);
  }
});
client.once(Events.ClientReady, () => record('ready'));
client.login(DISCORD_TOKEN);
