// The bots of ../drainkinds_test.go. KIND selects what a message leaves behind.
'use strict';

const { once } = require('node:events');
const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');

const { CALLS, DISCORD_API, DISCORD_TOKEN, KIND } = process.env;
/** @param {string} kind */
const record = (kind, id = '[]') => fs.appendFileSync(CALLS, `${process.pid} ${Date.now()}000 ${kind} 0 ${id}\n`);
record('started');

const { ButtonStyle, Client, ComponentType, Events } = require('discord.js');

/** @typedef {import('discord.js').Message<true>} Message */

const client = new Client({
  intents: ['Guilds', 'GuildMessages', 'MessageContent'],
  rest: DISCORD_API ? { api: DISCORD_API } : {},
});
const STOP = { type: ComponentType.Button, style: ButtonStyle.Danger, customId: 'stop', label: 'Stop' };
const cooldowns = new Set();

/** @type {Record<string, (m: Message, id: string) => unknown>} */
const commands = {
  '!ping': (m, id) => m.channel.send(`pong ${id}`),
  chat(_, id) {
    record('chat', id);
    if (KIND !== 'ticket-timers') return;
    cooldowns.add(id);
    setTimeout(() => cooldowns.delete(id), 5000);
  },
  '!pay'(m, id) {
    record('charge', id);
    return m.channel.send(`paid ${id}.`);
  },
  async '!ask'(m) {
    record('asked', m.id);
    const components = KIND === 'stop-buttons' ? [{ type: ComponentType.ActionRow, components: [STOP] }] : [];
    const answer = await m.channel.send({ content: 'thinking', components });
    const collector = components.length > 0 ? answer.createMessageComponentCollector({ time: 120_000 }) : undefined;
    collector?.on('collect', () => record('stopped', m.id));
    await sleep(5000);
    collector?.stop();
    record('answered', m.id);
  },
  async '!close'(m) {
    const first = await m.channel.send('closing');
    const second = await m.channel.send('closing');
    const third = await m.channel.send('closing');
    setTimeout(() => first.delete(), 5000);
    sleep(5000).then(() => second.delete());
    setTimeout(() => third.delete(), 9000);
    record('closed');
  },
};

client.on(Events.MessageCreate, (m) => {
  const [name, id] = m.content.split(' ');
  return commands[name]?.(m, id);
});
client.on(Events.MessageDelete, () => record('deleted'));
// As py-cord does, the listener waits for the user's next key.
client.on(Events.InteractionCreate, async (i) => {
  await i.respond([]);
  record('completed');
  await once(client, Events.InteractionCreate, { signal: AbortSignal.timeout(3000) }).catch(() => {});
});
client.once(Events.ClientReady, () => record('ready'));
process.once('SIGINT', () => {
  record('signalled');
  process.exit();
});
client.login(DISCORD_TOKEN);
