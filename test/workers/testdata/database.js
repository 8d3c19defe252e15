// An ordinary discord.js bot with a database of MIB mebibytes that don't compress, in the journal mode JOURNAL.
'use strict';

const { randomInt } = require('node:crypto');
const fs = require('node:fs');
const Database = require('better-sqlite3');
const { Client, Events } = require('discord.js');

const { CALLS, DISCORD_TOKEN, JOURNAL, MIB } = process.env;
const ROWS = MIB * 1024; // four fill a page

fs.mkdirSync('data', { recursive: true });
const isNew = !fs.existsSync('data/bot.db');
const db = new Database('data/bot.db');
if (isNew) {
  db.exec(`CREATE TABLE users AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${ROWS})
    SELECT randomblob(1000) AS profile FROM n`);
}
db.pragma(`journal_mode = ${JOURNAL}`);
const statements = {
  '!write': db.prepare('UPDATE users SET profile = randomblob(1000) WHERE rowid = ?'),
  '!read': db.prepare('SELECT profile FROM users WHERE rowid = ?'),
};

const client = new Client({ intents: ['Guilds', 'GuildMembers', 'GuildMessages', 'MessageContent'] });
client.once(Events.ClientReady, () => fs.appendFileSync(CALLS, `${process.pid} ${Date.now()}000 ready 0 []\n`));
client.on(Events.MessageCreate, async (message) => {
  const statement = statements[message.content.split(' ')[0]];
  if (!statement) return;
  statement.run(1 + randomInt(ROWS));
  await message.channel.send(message.content.slice(1));
});
client.login(DISCORD_TOKEN);
