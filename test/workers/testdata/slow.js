// An ordinary discord.js bot that needs START_SECONDS to start. The words in the name of a command or a button say
// how it answers.
'use strict';

const assert = require('node:assert/strict');
const fs = require('node:fs');
const { ButtonStyle, Client, ComponentType, Events, MessageFlags } = require('discord.js');

const { CALLS, DISCORD_TOKEN, START_SECONDS } = process.env;
const BUTTONS = ['update', 'public-file', 'private', 'private-later', 'collected'];

const client = new Client({ intents: ['Guilds', 'GuildMembers', 'GuildMessages', 'MessageContent'] });

/** @param {string} id */
const button = (id) => ({ type: ComponentType.Button, style: ButtonStyle.Primary, customId: id, label: id });

/**
 * Updates a public message at once, and a private one after a deferral.
 * @param {import('discord.js').ButtonInteraction} click
 * @param {string} content
 */
async function update(click, content) {
  if (!click.message.flags.has(MessageFlags.Ephemeral)) return click.update({ content });
  const { resource } = await click.deferUpdate({ withResponse: true });
  assert.equal(resource.message.id, click.message.id);
  return click.editReply({ content });
}

/**
 * @param {import('discord.js').RepliableInteraction} interaction
 * @param {string} how
 */
async function answer(interaction, how) {
  const content = `answer ${interaction.id}`;
  if (how === 'update') return update(interaction, content);
  const flags = how.includes('private') ? MessageFlags.Ephemeral : undefined;
  const message = {
    content,
    components: [{ type: ComponentType.ActionRow, components: BUTTONS.map(button) }],
    files: how.includes('file') ? [{ name: 'answer.txt', attachment: Buffer.from(content) }] : [],
  };
  if (!how.includes('later')) return interaction.reply({ ...message, flags });
  const { resource } = await interaction.deferReply({ flags, withResponse: true });
  assert.ok(resource.message.flags.has(MessageFlags.Loading));
  return interaction.editReply(message);
}

/** @param {string} text */
const record = (text) => fs.appendFileSync(CALLS, `${process.pid} ${Date.now()}000 ${text}\n`);

client.once(Events.ClientReady, () => record('ready 0 []'));
client.on(Events.Error, console.error);
client.on(Events.InteractionCreate, async (interaction) => {
  if (interaction.isButton()) {
    if (interaction.customId !== 'collected') await answer(interaction, interaction.customId);
    return;
  }
  const response = await answer(interaction, interaction.options.getString('how') ?? interaction.commandName);
  /** @param {import('discord.js').MessageComponentInteraction} click */
  const filter = (click) => click.customId === 'collected' && click.message.interaction.id === interaction.id;
  response.createMessageComponentCollector({ filter, time: 60_000 })
    .on('collect', (click) => answer(click, 'public').catch(console.error));
  record(`collects ${interaction.id}`);
});

setTimeout(() => client.login(DISCORD_TOKEN), Math.max(0, Number(START_SECONDS) - process.uptime()) * 1000);
