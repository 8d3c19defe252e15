// An ordinary discord.js bot that is deployed. version.js has its name, whose words say what is wrong with it.
'use strict';

const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const version = require('./version.js');

if (version.includes('unready')) throw new Error('this version has a typo');

const { Client, Events } = require('discord.js');

const { CALLS, DISCORD_TOKEN, GATES } = process.env;

async function passGate(name) {
  fs.mkdirSync(`${GATES}/${name}.reached`, { recursive: true });
  console.log(`at the gate ${name}`);
  while (!fs.existsSync(`${GATES}/${name}.open`)) await sleep(50);
  return 'passed';
}

const read = (path) => (fs.existsSync(path) ? fs.readFileSync(path, 'utf8') : '');

function append(path, text) {
  fs.writeFileSync(`${path}.tmp`, read(path) + text);
  fs.renameSync(`${path}.tmp`, path);
  return read(path);
}

function copy(from, to) {
  fs.cpSync(from, to, { recursive: true });
  return 'copied';
}

const verbs = {
  '!ping': () => 'pong',
  '!echo': () => version,
  '!read': read,
  '!append': append,
  '!copy': copy,
  '!require': (path) => require(`./${path}`),
  '!wait': passGate,
};

/**
 * @param {string} order a message, or the text of a slash command
 * @param {(answer: string) => Promise<unknown>} reply
 */
async function obey(order, reply) {
  const [verb, subject, text] = order.split(' ');
  if (!verbs[verb]) return;
  if (version.includes('throws')) throw new Error('this version has a bug');
  if (version.includes('exits')) process.exit(1);
  await reply(`${verb.slice(1)} ${subject} ${await verbs[verb](subject, text)}`);
}

const client = new Client({ intents: ['Guilds', 'GuildMembers', 'GuildMessages', 'MessageContent'] });
client.once(Events.ClientReady, () => {
  fs.appendFileSync(CALLS, `${process.pid} ${Date.now()}000 ready 0 ${process.uptime()}s\n`);
});
client.on(Events.MessageCreate, (message) => obey(message.content, (answer) => message.channel.send(answer)));
client.on(Events.InteractionCreate, (use) => obey(use.options.getString('text'), (answer) => use.reply(answer)));
Promise.resolve(version.startsWith('start') && passGate(version)).then(() => client.login(DISCORD_TOKEN));
