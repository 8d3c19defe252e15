// The bots of ../catchup_test.go. KIND selects what the ready listener does.
'use strict';

const { once } = require('node:events');
const fs = require('node:fs');
const net = require('node:net');
const { setTimeout: sleep } = require('node:timers/promises');
const { ButtonStyle, Client, ComponentType, Events } = require('discord.js');

/** @typedef {import('discord.js').Message<true>} Message */

const { CALLS, DISCORD_API, DISCORD_TOKEN, KIND } = process.env;
const client = new Client({
  intents: ['Guilds', 'GuildMessages', 'MessageContent'],
  rest: DISCORD_API ? { api: DISCORD_API } : {},
});
/** @param {string} kind */
const record = (kind, id = '[]') => fs.appendFileSync(CALLS, `${process.pid} ${Date.now()}000 ${kind} 0 ${id}\n`);

/** Fetches something for each of many guilds, until the test has seen enough. */
async function load() {
  while (fs.existsSync('hold-load.log')) await client.users.fetch(client.user.id, { force: true });
}

/** Waits for a job as BullMQ does, from a Redis that has none. */
async function readQueue() {
  const redis = net.createServer().listen(0, '127.0.0.1');
  await once(redis, 'listening');
  net.connect(redis.address().port, '127.0.0.1').write('*3\r\n$8\r\nbzpopmin\r\n$4\r\njobs\r\n$1\r\n5\r\n');
}

/** @type {Record<string, (m: Message, argument: string) => Promise<unknown>>} */
const commands = {
  '!ping': (m, id) => m.channel.send(`pong ${id}`),
  pls: (m) => m.channel.send('coins'),
  scam: (m) => m.delete().then(() => record('deleted')),
  async question(m, id) {
    record('begins', id);
    for (let second = 0; second < 6; second++) await sleep(1000); // one long sleep would count as no work
    await m.channel.send(`answer ${id}`);
  },
  // A transaction of Prisma 7 races its beginning against an abort that never comes.
  async '!pay'(m) {
    await Promise.race([fs.promises.stat('.'), once(new AbortController().signal, 'abort').then(() => {})]);
    await m.channel.send('paid');
  },
  '!menu'(m) {
    const button = { type: ComponentType.Button, style: ButtonStyle.Primary, customId: 'next', label: 'next' };
    return m.channel.send({ content: 'menu', components: [{ type: ComponentType.ActionRow, components: [button] }] });
  },
};

client.on(Events.MessageCreate, (m) => {
  const [name, argument] = m.content.split(' ');
  return commands[name]?.(m, argument);
});
client.on(Events.InteractionCreate, async (i) => {
  await i.deferUpdate();
  await i.channel.send('turned');
  record('clicked');
});
client.once(Events.ClientReady, async () => {
  record('ready');
  await (KIND === 'job-queue' ? readQueue() : load());
});

async function main() {
  record('started');
  while (fs.existsSync('hold-start.log')) await sleep(20);
  await client.login(DISCORD_TOKEN);
}

main();
