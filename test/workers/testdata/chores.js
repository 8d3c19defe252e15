// The bot of ../chores_test.go, which reminds users.
'use strict';

const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { Client, Events } = require('discord.js');

const { CALLS, DISCORD_API, DISCORD_TOKEN } = process.env;
const client = new Client({
  intents: ['Guilds', 'GuildMessages', 'MessageContent'],
  rest: DISCORD_API ? { api: DISCORD_API } : {},
});
/** @param {string} kind */
const record = (kind, id = '[]') => fs.appendFileSync(CALLS, `${process.pid} ${Date.now()}000 ${kind} 0 ${id}\n`);

/** @param {import('discord.js').Message} m */
async function remind(m) {
  await sleep(600_000);
  await m.reply('it is time');
}

client.on(Events.MessageCreate, async (m) => {
  const [name, argument] = m.content.split(' ');
  if (name === '!ping') {
    record('pinged', argument);
    await m.channel.send(`pong ${argument}`);
  } else if (name === '!remind') {
    record('reminds');
    const reminder = remind(m);
    if (argument === 'awaited') await reminder;
  }
});
client.once(Events.ClientReady, () => record('ready'));

record('started');
const held = setInterval(() => {
  if (fs.existsSync('hold-start.log')) return;
  clearInterval(held);
  client.login(DISCORD_TOKEN);
}, 20);
