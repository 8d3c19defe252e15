// The bot of ../absence_test.go. It assumes that an event has just happened. The file CALLS is its database.
// SHARD_COUNT is the number of its shards, if it has several.
'use strict';

const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { ButtonStyle, Client, ComponentType, Events, MessageFlags, TextInputStyle } = require('discord.js');

/** @typedef {import('discord.js').Message<true>} Message */
/** @typedef {import('discord.js').ChatInputCommandInteraction<'cached'>} Command */

const { CALLS, DISCORD_API, DISCORD_TOKEN, SHARD_COUNT = 1 } = process.env;
const client = new Client({
  intents: ['Guilds', 'GuildMessages', 'MessageContent'],
  rest: DISCORD_API ? { api: DISCORD_API } : {},
  shardCount: Number(SHARD_COUNT),
});
/** @param {string} kind */
const record = (kind, id = '[]') => fs.appendFileSync(CALLS, `${process.pid} ${Date.now()}000 ${kind} 0 ${id}\n`);
/** @param {object} component */
const rowOf = (component) => [{ type: ComponentType.ActionRow, components: [component] }];

/** @type {Set<string>} the members whose question is being answered */
const asking = new Set();
/** @type {Map<string, number[]>} */
const chatTimes = new Map();

/**
 * Returns the confirmation.
 * @param {string} id of the message or the interaction
 */
function pay(id) {
  record('payment', id);
  return `paid ${id}`;
}

/**
 * Returns the answer to a question, or its refusal.
 * @param {string} member
 * @param {string} id
 */
async function ask(member, id) {
  if (asking.has(member)) return `refused ${id}`;
  asking.add(member);
  for (let second = 0; second < 3; second++) await sleep(1000); // one long sleep would count as no work
  asking.delete(member);
  return `answer ${id}`;
}

/** @type {Record<string, (m: Message, argument: string) => unknown>} */
const written = {
  '!ping': (m, id) => m.channel.send(`pong ${id}`),
  '!pay': (m) => m.channel.send(pay(m.id)),
  '!ask': async (m) => m.channel.send(await ask(m.author.id, m.id)),
  '!shop'(m) {
    const button = { type: ComponentType.Button, style: ButtonStyle.Primary, customId: 'pay', label: 'pay' };
    return m.channel.send({ content: 'shop', components: rowOf(button) });
  },
  async '!clear'(m) {
    await m.channel.bulkDelete(3 + 1); // with the command
    await m.channel.send(`cleared ${m.id}`);
  },
  line: (_, number) => record('line', number),
  async chat(m) {
    const recent = [...chatTimes.get(m.author.id) ?? [], Date.now()].filter((at) => Date.now() - at < 5000);
    chatTimes.set(m.author.id, recent);
    if (recent.length > 4) await m.member.timeout(60_000);
    record('filtered', m.id);
  },
  // The game goes on from a wrong number.
  count(_, number) {
    const last = fs.existsSync(`${CALLS}.count`) ? Number(fs.readFileSync(`${CALLS}.count`, 'utf8')) : 0;
    fs.writeFileSync(`${CALLS}.count`, number);
    record(Number(number) === last + 1 ? 'counted' : 'blamed', number);
  },
};

/** @type {Record<string, (i: Command) => Promise<unknown>>} */
const commands = {
  pay: (i) => i.reply(pay(i.id)),
  async clear(i) {
    await i.channel.bulkDelete(3);
    await i.reply({ content: `cleared ${i.id}`, flags: MessageFlags.Ephemeral });
  },
  async ask(i) {
    await i.deferReply();
    await i.editReply(await ask(i.user.id, i.id));
  },
  profile(i) {
    return i.reply({ content: `profile ${i.id}`, flags: i.options.getBoolean('private') ? MessageFlags.Ephemeral : 0 });
  },
  async apply(i) {
    const input = { type: ComponentType.TextInput, style: TextInputStyle.Paragraph, customId: 'text', label: 'text' };
    const customId = `form-${i.id}`;
    await i.showModal({ customId, title: 'application', components: rowOf(input) });
    const submitted = i.awaitModalSubmit({ filter: (form) => form.customId === customId, time: 600_000 });
    record('opened', i.id);
    const form = await submitted;
    record('applied', form.id);
    await form.reply('thanks');
  },
};

client.on(Events.MessageCreate, (m) => {
  const [word, argument] = m.content.split(' ');
  return m.author.bot ? undefined : written[word]?.(m, argument);
});
client.on(Events.InteractionCreate, async (i) => {
  if (i.isChatInputCommand()) await commands[i.commandName](i);
  if (i.isButton()) await i.reply(pay(i.id));
});
client.on(Events.Error, (error) => console.error(error));
client.once(Events.ClientReady, () => record('ready'));

async function main() {
  record('started');
  while (fs.existsSync('hold-start.log')) await sleep(20);
  await client.login(DISCORD_TOKEN);
}

main();
