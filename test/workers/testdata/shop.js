// The commands of ../shop_test.go, which kinds.js and shard.js share. Each does something that must not happen twice,
// and appends that to the file CALLS.
'use strict';

const { EventEmitter, on } = require('node:events');
const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');

const { CALLS, GATES = '.' } = process.env;
const tickets = new EventEmitter();

/** @param {string} what */
const store = (what) => fs.appendFileSync(CALLS, `${process.pid} ${Date.now() * 1000} stored 0 ${what}\n`);

// Waits while the test holds this process.
async function held() {
  while (fs.existsSync(`${GATES}/hold-${process.pid}.log`)) await sleep(20);
}

async function relay(channel, id) {
  for await (const [text] of on(tickets, id)) await channel.send(text);
}

const commands = {
  who: (m, id) => m.channel.send(`who ${id} ${process.pid}`),
  async deposit(m, id) {
    store(`deposit ${id}`);
    await m.channel.send(`deposited ${id}`);
  },
  async ask(m, id) {
    store(`question ${id}`);
    const answer = await m.channel.send(`answer ${id}`);
    await held();
    await answer.edit(`answer ${id} in full`);
  },
  async save(m, id) {
    store(`save ${id}`);
    await held();
    await m.channel.send(`saved ${id}`);
  },
  die(_, id) {
    store(`crash ${id}`);
    process.kill(process.pid, 'SIGKILL');
  },
  async emit(_, id) {
    store(`crash ${id}`);
    const download = fs.createReadStream(__filename).on('data', () => {
      throw new Error('nothing catches this');
    });
    await new Promise((resolve) => download.on('close', resolve));
  },
  async open(m, id) {
    store(`ticket ${id}`);
    void relay(m.channel, id);
    await m.channel.send(`@here ticket ${id}`);
  },
  close: (_, id) => tickets.emit(id, `closed ${id}`),
};

async function onMessage(m) {
  const [word, id] = m.content.split(' ');
  if (word.startsWith('?')) await commands[word.slice(1)](m, id);
}

// The catch block is that of the discord.js guide. Nothing catches the error of its own reply.
async function pay(interaction) {
  try {
    store(`payment ${interaction.id}`);
    await interaction.reply('paid');
  } catch (error) {
    console.error(error);
    await interaction.reply('There was an error while executing this command!');
  }
}

module.exports = { onMessage, pay };
