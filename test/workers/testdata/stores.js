// An ordinary discord.js bot that writes each "!write NUMBER" to the files that STORES names.
// It tells the user a random receipt, so that a second run of the listener can't make up for a lost write.
'use strict';

const { randomBytes } = require('node:crypto');
const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { Client, Events } = require('discord.js');

const { CALLS, DISCORD_TOKEN, STORES } = process.env;
const SEVERAL_WRITES = 600_000; // Node.js writes 512 KiB at a time

function sqlite(path, mode) {
  const db = require('better-sqlite3')(path);
  db.pragma(`journal_mode = ${mode}`);
  db.exec('CREATE TABLE IF NOT EXISTS entries (entry TEXT UNIQUE)');
  const insert = db.prepare('INSERT OR IGNORE INTO entries VALUES (?)');
  return (entry) => insert.run(entry);
}

function json(path, size, save) {
  let state = { entries: [], padding: randomBytes(size / 2).toString('hex') };
  if (fs.existsSync(path)) state = JSON.parse(fs.readFileSync(path, 'utf8'));
  let running;
  let next;
  return (entry) => {
    state.entries.push(entry);
    next ??= Promise.resolve(running).then(() => {
      next = undefined;
      running = save(path, JSON.stringify(state));
      return running;
    });
    return next;
  };
}

function replace(path, text) {
  fs.writeFileSync(`${path}.tmp`, text);
  fs.renameSync(`${path}.tmp`, path);
}

const kinds = {
  'delete.db': (path) => sqlite(path, 'delete'),
  'wal.db': (path) => sqlite(path, 'wal'),
  'in-place.json': (path) => json(path, 20_000, fs.writeFileSync),
  'in-place-async.json': (path) => json(path, SEVERAL_WRITES, fs.promises.writeFile),
  'renamed.json': (path) => json(path, 20_000, replace),
};
const stores = STORES.split(' ').map((name) => kinds[name](`data/${name}`));
const write = (entry) => Promise.all(stores.map((store) => store(entry)));

const client = new Client({ intents: ['Guilds', 'GuildMembers', 'GuildMessages', 'MessageContent'] });
client.once(Events.ClientReady, () => fs.appendFileSync(CALLS, `${process.pid} ${Date.now()}000 ready 0 []\n`));
client.on(Events.MessageCreate, async (message) => {
  const [verb, number] = message.content.split(' ');
  if (verb !== '!write') return;
  await sleep(150); // so that some listeners write after their node is cut off
  const receipt = `write ${number} by ${process.pid} ${randomBytes(4).toString('hex')}`;
  await write(receipt);
  await message.channel.send(receipt);
  await write(`finished ${number}`);
});
client.login(DISCORD_TOKEN);
