// A bot that keeps some memory for ever with each command.
'use strict';

const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { appendFileSync } = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { Client, Events, GatewayIntentBits: Intents } = require('discord.js');

const HELPER = 'const kept = Buffer.alloc(300_000_000, 1); setTimeout(() => kept, 50_000)';

const client = new Client({
  intents: [Intents.Guilds, Intents.GuildMembers, Intents.GuildMessages, Intents.MessageContent],
});

/** @type {Buffer[]} */
const kept = [];

client.on(Events.InteractionCreate, async (interaction) => {
  if (!interaction.isChatInputCommand()) return;
  if (interaction.commandName === 'convert') {
    await interaction.deferReply();
    const [code] = await once(spawn(process.execPath, ['-e', HELPER]), 'exit');
    await interaction.followUp(`exit code ${code}`);
    return;
  }
  kept.push(Buffer.alloc(400_000, 1));
  await sleep(200);
  await interaction.reply('pong');
});
client.once(Events.ClientReady, () => appendFileSync(String(process.env.CALLS), `${process.pid} 0 ready 0 []\n`));
client.login(process.env.DISCORD_TOKEN);
