// An ordinary discord.js bot, which knows nothing of botnode.
'use strict';

const { setTimeout: sleep } = require('node:timers/promises');
const { ActionRowBuilder, ButtonBuilder, ButtonStyle, Client, Events, GatewayIntentBits } = require('discord.js');

const client = new Client({
  intents: [GatewayIntentBits.Guilds, GatewayIntentBits.GuildMessages, GatewayIntentBits.MessageContent],
});

client.on(Events.MessageCreate, async (message) => {
  if (!message.author.bot && message.content.startsWith('!ping ')) {
    await message.channel.send(message.content.replace('!ping', 'pong'));
  }
});

const commands = {
  async report(interaction) {
    await sleep(2000); // stands for a slow query
    await interaction.reply({ content: 'Your report', flags: 'Ephemeral' });
  },

  async menu(interaction) {
    let page = 1;
    const next = new ButtonBuilder().setCustomId('next').setLabel('Next').setStyle(ButtonStyle.Primary);
    const components = [new ActionRowBuilder().addComponents(next)];
    const menu = await interaction.reply({ content: `Page ${page}`, components });
    menu.createMessageComponentCollector({ time: 120_000 }).on('collect', (click) => click.update(`Page ${++page}`));
  },
};

client.on(Events.InteractionCreate, async (interaction) => {
  if (interaction.isChatInputCommand()) await commands[interaction.commandName](interaction);
});

client.login(process.env.DISCORD_TOKEN);
