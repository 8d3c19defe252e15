// A bot as most are written: it runs each command in `try`, prints the error, and apologises.
'use strict';

const { appendFileSync } = require('node:fs');
const { Client, Collection, Events, GatewayIntentBits: Intents, MessageFlags } = require('discord.js');

const client = new Client({
  intents: [Intents.Guilds, Intents.GuildMembers, Intents.GuildMessages, Intents.MessageContent],
});

/** @type {Collection<string, (interaction: import('discord.js').ChatInputCommandInteraction) => Promise<unknown>>} */
const commands = new Collection();
commands.set('ping', (interaction) => interaction.reply('pong'));
commands.set('broken', async function broken() {
  throw new TypeError('caught on purpose');
});
commands.set('fatal', async function fatal() {
  throw new RangeError('thrown on purpose');
});

client.on(Events.InteractionCreate, async (interaction) => {
  if (!interaction.isChatInputCommand()) return;
  try {
    await commands.get(interaction.commandName)?.(interaction);
  } catch (error) {
    console.error(error);
    if (error instanceof RangeError) throw error;
    await interaction.reply({ content: 'Sorry, that went wrong.', flags: MessageFlags.Ephemeral });
  }
});
client.on(Events.Error, console.error);
client.once(Events.ClientReady, () => appendFileSync(String(process.env.CALLS), `${process.pid} 0 ready 0 []\n`));
client.login(process.env.DISCORD_TOKEN);
