// A bot that catches its errors, and logs them with winston. The file "version" says what is wrong with it.
'use strict';

const { appendFileSync, readFileSync } = require('node:fs');
const { Client, Events } = require('discord.js');
const { createLogger, format, transports } = require('winston');

const version = readFileSync('version', 'utf8');
const log = createLogger({ format: format.json(), transports: [new transports.Console()] });

/** @param {import('discord.js').ChatInputCommandInteraction} use */
async function buy(use) {
  if (version === 'throws') throw new RangeError(`there is no ${use.options.getString('item')}`);
  if (version === 'hangs') await new Promise(() => {});
  await use.reply('bought');
}

const client = new Client({ intents: ['Guilds', 'GuildMembers', 'GuildMessages', 'MessageContent'] });
client.on(Events.InteractionCreate, async (use) => {
  try {
    await buy(use);
  } catch (error) {
    log.error('the command has failed:', error);
    await use.reply('sorry');
  }
});
client.once(Events.ClientReady, () => appendFileSync(String(process.env.CALLS), `${process.pid} 0 ready 0 []\n`));
client.login(process.env.DISCORD_TOKEN);
