// The bots of ../kinds_test.go. KIND selects what the program does at its start. The file CALLS is its database.
'use strict';

const fs = require('node:fs');
const http = require('node:http');
const { setTimeout: sleep } = require('node:timers/promises');
const { Client, Events } = require('discord.js');
const shop = require('./shop.js');

const { CALLS, DISCORD_API, DISCORD_TOKEN, KIND } = process.env;
const client = new Client({
  intents: ['Guilds', 'GuildMessages', 'MessageContent'],
  rest: DISCORD_API ? { api: DISCORD_API } : {},
});
const record = (kind) => fs.appendFileSync(CALLS, `${process.pid} ${Date.now() * 1000} ${kind} 0 []\n`);
const settings = /settings|saves/.test(KIND) ? JSON.parse(fs.readFileSync('settings.json')) : [];

function save() {
  fs.writeFileSync(`${process.pid}.tmp`, JSON.stringify(settings));
  fs.renameSync(`${process.pid}.tmp`, 'settings.json');
}

// Waits while the test holds this process, or all processes.
async function held(who = process.pid) {
  while (fs.existsSync(`hold-${who}.log`)) await sleep(20);
}

const commands = {
  ping: (m, id) => m.channel.send(`pong ${id} ${process.pid}`),
  async set(m, key) {
    settings.push(key);
    if (KIND.includes('settings')) save();
    await m.channel.send(`set ${key}`);
  },
  async bet(m) {
    record('charge');
    const button = { type: 2, style: 1, label: 'Draw', custom_id: 'draw' };
    const card = await m.channel.send({ content: 'card', components: [{ type: 1, components: [button] }] });
    const click = card.awaitMessageComponent();
    record('waits');
    await click;
  },
  async form(m) {
    for (const field of ['name', 'age', 'town']) {
      await m.channel.send(`${field}?`);
      const answers = m.channel.awaitMessages({ max: 1, filter: (a) => !a.author.bot && a.content[0] !== '!' });
      record('waits');
      record(`${field}=${(await answers).first().content}`);
    }
  },
  async rows(m) {
    for (const row of [1, 2, 3, 4]) {
      if (fs.readFileSync(CALLS, 'utf8').includes(`marked${row}`)) continue;
      await m.channel.send(`row ${row}`);
      record(`marked${row}`);
      if (row === 2) await held();
    }
  },
  async slow(m) {
    record('charge');
    await held();
    await m.channel.send('done');
  },
  async restart(m) {
    await m.channel.send('restarting');
    process.exit(0);
  },
  async logout() {
    await client.destroy();
    process.exit(26);
  },
  async fail() {
    record('charge');
    throw new Error('nothing catches this');
  },
  async block(m) {
    record('charge');
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 70_000);
    await m.channel.send('done');
  },
  // Blocks for over an interval of heartbeats, while the answer to one is still unread.
  async unacknowledged() {
    await client.ws._ws.strategy.shards.first().heartbeat(true);
    setImmediate(() => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 45_000);
      record('unblocked');
    });
  },
  oversized() {
    client.user.setActivity('a'.repeat(5000));
    setTimeout(record, 500, 'sent');
  },
  presences() {
    for (let i = 0; i < 200; i++) client.user.setActivity(`game ${i}`);
    setTimeout(record, 500, 'sent');
  },
  prints() {
    for (let i = 0; i < 100_000; i++) console.log(`line ${i}`);
    console.log('a'.repeat(4 << 20));
    record('sent');
  },
  async greet(m) {
    await m.channel.send({ content: 'welcome', nonce: '1454800000000004096', enforceNonce: true });
    record('greeted');
  },
};

if (process.argv[2] === 'setup') {
  record('setup');
  client.once(Events.ClientReady, () => setTimeout(() => client.destroy(), 500));
} else {
  record('started');
  client.once(Events.ClientReady, () => {
    record('ready');
    if (KIND === 'timer') setInterval(record, 10, 'tick');
  });
}
if (process.argv[2] !== 'setup' || KIND === 'setup-with-listeners') {
  client.on(Events.MessageCreate, (m) => {
    const [name, argument] = m.content.split(' ');
    return name[0] === '!' && commands[name.slice(1)](m, argument);
  });
  client.on(Events.MessageCreate, shop.onMessage);
  client.on(Events.InteractionCreate, shop.pay);
}
if (KIND === 'port') http.createServer().on('error', () => record('no-port')).listen(8080, '127.0.0.1');
if (KIND === 'saves-in-handler') process.on('SIGINT', () => process.exit(save()));
if (KIND === 'saves-at-exit') process.on('exit', save).on('SIGINT', () => process.exit());
if (KIND === 'saves-after-goodbye') {
  process.on('SIGINT', async () => {
    await client.channels.cache.find((channel) => channel.type === 0).send('goodbye');
    process.exit(save());
  });
}
held('start').then(() => client.login(DISCORD_TOKEN));
