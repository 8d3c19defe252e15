// The bots of ../loading_test.go, ../replay_test.go, ../busychannel_test.go and ../panel_test.go. KIND selects what
// the ready listener does, and whether a ticket has a button.
'use strict';

const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { ButtonStyle, Client, ComponentType, Events } = require('discord.js');

const { CALLS, DISCORD_API, DISCORD_TOKEN, KIND } = process.env;
const client = new Client({
  intents: ['Guilds', 'GuildMessages', 'MessageContent'],
  rest: DISCORD_API ? { api: DISCORD_API } : {},
});
const record = (kind, id = '[]') => fs.appendFileSync(CALLS, `${process.pid} ${Date.now()}000 ${kind} 0 ${id}\n`);

const unloaded = ['ann', 'bob', 'cat', 'lee'];
const balances = new Map();

// Returns whether accounts are left.
function loadAccount() {
  balances.set(unloaded.shift(), 1000);
  return unloaded.length > 0;
}

const whenReady = {
  async 'while-running'() {
    let running = loadAccount();
    while (running) {
      await sleep(500);
      running = loadAccount();
    }
  },
  async 'while-more'() {
    let more = loadAccount();
    while (more) {
      await sleep(500);
      more = loadAccount();
    }
  },
  async requests() {
    do {
      for (let page = 0; page < 4; page++) await client.users.fetch(client.user.id, { force: true });
    } while (loadAccount());
  },
  async 'long-load'() {
    const end = Date.now() + 4000;
    while (Date.now() < end) await client.users.fetch(client.user.id, { force: true });
  },
  'log-timer'() {
    setTimeout(() => console.log('up for 20 s'), 20_000);
  },
  async 'abort-timer'() {
    const controller = new AbortController();
    setTimeout(() => controller.abort(), 15_000);
    await fs.promises.readFile(__filename, { signal: controller.signal });
  },
  async 'long-sleeps'() {
    let running = true;
    while (running) {
      await sleep(20_000);
      running = client.isReady();
    }
    await client.destroy();
  },
};

function buttons(customId) {
  const button = { type: ComponentType.Button, style: ButtonStyle.Primary, customId, label: customId };
  return [{ type: ComponentType.ActionRow, components: [button] }];
}

// All users share it, as in bots that keep one chat with their model.
let history = [];

/**
 * Returns the answer.
 * @param {string} user
 */
async function openTicket(user) {
  const number = Number(fs.readFileSync('tickets.txt', 'utf8')) + 1;
  await sleep(2000);
  fs.writeFileSync('tickets.txt', String(number));
  return `ticket ${user} ${number}`;
}

const typedCommands = {
  ping: (m, id) => m.channel.send(`pong ${id}`),
  panel: (m) => m.channel.send({ content: 'panel', components: buttons('open') }),
  async note(m, id) {
    record('notes', id);
    await m.channel.send(`noted ${id}`);
  },
  async ticket(m, user) {
    record('begins', user);
    await m.channel.send(await openTicket(user));
  },
  async ask(m, user) {
    record('begins', user);
    history = [user];
    await sleep(2000);
    await m.channel.send(`ask ${user} ${history.join()}`);
  },
};

let jobs = 0;

const slashCommands = {
  balance: (i) => i.reply(`balance ${balances.get(i.options.getString('user')) ?? 0}`),
  apply(i) {
    const input = { type: ComponentType.TextInput, customId: 'text', label: 'text', style: 1 };
    return i.showModal({ customId: 'form', title: 'form', components: [{ type: 1, components: [input] }] });
  },
  ticket: async (i) => i.reply(await openTicket(i.options.getString('user'))),
  async work(i) {
    const milliseconds = 1000 + (jobs++ % 5) * 500;
    await i.deferReply();
    await sleep(milliseconds);
    await i.editReply('done');
  },
  // It blocks the event loop as a computation would, but leaves the processor to the bot that it is compared with.
  async render(i) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
    await i.reply('done');
  },
};

async function onInteraction(i) {
  record('begins', i.id);
  if (i.isAutocomplete()) await i.respond([{ name: 'cake', value: 'cake' }]);
  else if (i.isChatInputCommand()) await slashCommands[i.commandName](i);
  else if (i.customId === 'close') await i.reply('closed');
  else await i.reply({ content: 'opened', components: KIND === 'panel-with-buttons' ? buttons('close') : [] });
}

client.once(Events.ClientReady, async () => {
  record('ready');
  await whenReady[KIND]?.();
});
client.on(Events.MessageCreate, (m) => {
  const [name, argument] = m.content.split(' ');
  return name[0] === '!' && typedCommands[name.slice(1)](m, argument);
});
client.on(Events.InteractionCreate, (i) => onInteraction(i).catch(console.error));

async function main() {
  record('started');
  while (fs.existsSync('hold-start.log')) await sleep(20);
  await client.login(DISCORD_TOKEN);
}

main();
