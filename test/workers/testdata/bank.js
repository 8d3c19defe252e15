// An ordinary discord.js bot with two common habits: it loads its database at its start, and it reads, awaits and
// saves. With WORK=unawaited its listeners begin their work, and return without awaiting it.
//
// A command is "!VERB NUMBER WORDS", or /VERB with the rest as its text. Its answer begins with "VERB NUMBER".
'use strict';

const fs = require('node:fs');
const net = require('node:net');
const readline = require('node:readline');
const { setTimeout: sleep } = require('node:timers/promises');
const { ButtonStyle, Client, ComponentType, Events, RESTJSONErrorCodes, TextInputStyle } = require('discord.js');

const { CALLS, DATABASE, DISCORD_API, DISCORD_TOKEN, WORK } = process.env;
const config = JSON.parse(fs.readFileSync('config.json', 'utf8'));
const time = config.menu_seconds * 1000;

const client = new Client({
  intents: ['Guilds', 'GuildMembers', 'GuildMessages', 'MessageContent'],
  rest: DISCORD_API ? { api: DISCORD_API } : {},
});
const record = (kind) => fs.appendFileSync(CALLS, `${process.pid} ${Date.now()}000 ${kind} 0 []\n`);

// All queries share one connection, as with a client of Redis.
const [host, port] = DATABASE.split(':');
const socket = net.connect({ host, port: Number(port), noDelay: true });
const pending = [];
readline.createInterface({ input: socket }).on('line', (line) => pending.shift()(JSON.parse(line)));

function query(...words) {
  socket.write(`${words.join(' ')}\n`);
  return new Promise((resolve) => pending.push(resolve));
}

/** @type {Map<string, number>} the rows of the database, as they were loaded and then changed by this process */
const cache = new Map();

async function load() {
  const rows = [];
  for (const table of ['coins', 'ticket', 'giveaway']) {
    for (const key of await query('KEYS', `${table}:`)) rows.push([key, await query('GET', key)]);
  }
  for (const [key, value] of rows) cache.set(key, value);
  setInterval(endGiveaways, 500);
  record('loaded');
}

function save(key, value) {
  cache.set(key, value);
  return query('SET', key, value);
}

async function endGiveaways() {
  for (const [key, lastDay] of cache) {
    if (!key.startsWith('giveaway:') || lastDay === 0) continue;
    const today = await query('GET', 'today');
    if (today <= lastDay || cache.get(key) === 0) continue;
    await save(key, 0);
    await client.channels.cache.get(config.channel).send(`winner ${key.split(':')[1]} drawn`);
  }
}

const row = (component) => [{ type: ComponentType.ActionRow, components: [component] }];
const button = (id) => row({ type: ComponentType.Button, style: ButtonStyle.Primary, customId: id, label: id });

/** @type {Set<Promise<unknown>>} the commands that `ping` waits for */
const running = new Set();

const commands = {
  async ping({ answer }) {
    await Promise.all([...running]);
    await answer('pong');
  },

  // It reads the database at each use.
  async pay({ answer, source }, from, to) {
    record('pays');
    const has = await query('GET', `bank:${from}`);
    const gets = await query('GET', `bank:${to}`);
    await source.channel.sendTyping();
    await query('SET', `bank:${from}`, has - 100);
    await query('SET', `bank:${to}`, gets + 100);
    record('paid');
    await answer('done');
  },

  async work({ answer, number }) {
    await query('SET', `work:${number}`, (await query('GET', `work:${number}`)) + 1);
    await answer('done');
  },

  balance: ({ answer }, user) => answer(cache.get(`coins:${user}`) ?? 0),

  async deposit({ answer }, user) {
    const key = `coins:${user}`;
    if (cache.has(key)) await save(key, cache.get(key) + 1);
    else if (await query('SETNX', key, 1)) cache.set(key, 1);
    else throw new Error(`${key} must be unique`);
    await answer('done');
  },

  async transfer({ answer }, from, to) {
    const has = cache.get(`coins:${from}`) ?? 0;
    if (has < 1) return answer('refused');
    await Promise.all([save(`coins:${from}`, has - 1), save(`coins:${to}`, cache.get(`coins:${to}`) + 1)]);
    return answer('done');
  },

  async ticket({ answer, number }) {
    await save(`ticket:${number}`, 1);
    await answer('done', button(`close-${number}`));
  },

  async close({ answer, number }) {
    if (!cache.has(`ticket:${number}`)) return;
    await save(`ticket:${number}`, 0);
    await answer('done');
  },

  async giveaway({ source, number }) {
    const customId = `form-${number}`;
    const input = { type: ComponentType.TextInput, style: TextInputStyle.Short, customId: 'name', label: 'Prize' };
    await source.showModal({ customId, title: customId, components: row(input) });
    const filter = (submitted) => submitted.customId === customId;
    const form = await source.awaitModalSubmit({ time, filter }).catch(() => null);
    if (!form) return;
    await save(`giveaway:${number}`, await query('GET', 'today'));
    await form.reply(`giveaway ${number} done`);
  },

  // The score is in memory until the last move.
  async game({ answer, number }, moves) {
    const response = await answer('score 0', button(`hit-${number}`));
    const collector = response.createMessageComponentCollector({ idle: time, max: Number(moves) });
    let score = 0;
    collector.on('collect', async (click) => {
      const reached = ++score;
      if (reached === Number(moves)) await query('SET', `prize:${number}`, reached);
      await click.update(`game ${number} score ${reached}`);
    });
  },
};

function run(source, text) {
  const [verb, number, ...words] = text.split(' ');
  const answer = (result, components) => source.reply({ content: `${verb} ${number} ${result}`, components });
  const work = commands[verb]({ answer, source, number }, ...words).catch((error) => {
    record('error');
    if (error.code !== RESTJSONErrorCodes.UnknownInteraction) throw error;
  });
  if (verb !== 'giveaway') running.add(work);
  return work.finally(() => running.delete(work));
}

function listener(work) {
  return async (event) => {
    if (WORK === 'awaited') await work(event);
    else work(event);
  };
}

client.once(Events.ClientReady, () => record('ready'));
client.once(Events.ClientReady, listener(load));
client.on(Events.MessageCreate, listener(async (message) => {
  if (message.content.startsWith('!')) await run(message, message.content.slice(1));
}));
client.on(Events.InteractionCreate, listener(async (i) => {
  if (i.isChatInputCommand()) await run(i, `${i.commandName} ${i.options.getString('text') ?? i.id}`);
  if (i.isButton() && i.customId.startsWith('close-')) await run(i, i.customId.replace('-', ' '));
}));

async function main() {
  record('started');
  while (fs.existsSync('hold-start.log')) await sleep(20);
  await client.login(DISCORD_TOKEN);
}

main();
