// One process of a sharded bot: the child of shards.js, or a program with a range of shards in SHARDS. It appends what
// it does to the file CALLS (see ../doc.go). Each of its waits lasts while a file hold-NAME.log exists.
'use strict';

const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { Client, Events, GatewayIntentBits: Intents } = require('discord.js');
const shop = require('./shop.js');

const { CALLS, CLUSTER_MANAGER, DISCORD_API, DISCORD_TOKEN, GATES = '.', START_MS = 0 } = process.env;
const UNKNOWN_INTERACTION = 10062;
const version = fs.existsSync(`${__dirname}/version.js`) ? require('./version.js') : '';
const hybrid = CLUSTER_MANAGER && require('discord-hybrid-sharding');

const client = new Client({
  intents: [Intents.Guilds, Intents.GuildMessages, Intents.MessageContent],
  rest: { globalRequestsPerSecond: 1000, ...(DISCORD_API && { api: DISCORD_API }) },
  ...(hybrid && { shards: hybrid.getInfo().SHARD_LIST, shardCount: hybrid.getInfo().TOTAL_SHARDS }),
});
const siblings = hybrid ? new hybrid.ClusterClient(client) : client.shard;
const [firstShard] = client.options.shards;

function record(kind, guild, ...details) {
  const now = Math.round((performance.timeOrigin + performance.now()) * 1000);
  fs.appendFileSync(CALLS, `${process.pid} ${now} ${kind} ${guild?.id ?? 0} ${JSON.stringify(details)}\n`);
}

const isHeld = (name) => fs.existsSync(`${GATES}/hold-${name}.log`);

// All who wait at one gate share a poll. Hundreds of commands that each polled would fill the machine's processors.
const polls = new Map();

async function poll(name) {
  while (isHeld(name)) await sleep(20);
  polls.delete(name);
}

async function pass(name) {
  if (!isHeld(name)) return;
  if (!polls.has(name)) polls.set(name, poll(name));
  await polls.get(name);
}

client.once(Events.ClientReady, async () => {
  record('ready', null, firstShard);
  if (hybrid) siblings.triggerReady();
  // Events wait only two seconds for a listener that sleeps by timers, but up to the load timeout for one that keeps
  // reading files.
  while (isHeld('loading')) {
    await Atomics.waitAsync(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20).value;
    await fs.promises.stat(GATES);
  }
});

const commands = {
  echo: (m, text) => m.channel.send(`echo ${text} ${version}`),
  crash() {
    throw new RangeError('on purpose');
  },
  block() {
    record('blocks');
    while (isHeld('block')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  },
  async count(m, text) {
    const counts = await siblings.fetchClientValues('guilds.cache.size');
    await m.channel.send(`count ${text} ${counts.reduce((a, b) => a + b)}`);
  },
  collect(m) {
    m.channel.createMessageCollector({ time: 600_000 }).once('collect', () => record('collected'));
  },
  // Asks the other processes only when the test lets it.
  async late(m, text) {
    record('waits');
    await pass('late');
    const counts = await siblings.fetchClientValues('guilds.cache.size');
    await m.channel.send(`late ${text} ${counts.reduce((a, b) => a + b)}`);
  },
  // Has the process with a channel write to it, and then waits, so that a test can kill this process.
  async relay(m, channel) {
    await siblings.broadcastEval(async (c, id) => {
      await c.channels.cache.get(id)?.send('relayed');
    }, { context: channel });
    record('relayed');
    await pass(process.pid);
    await m.channel.send('relay done');
  },
  // Has the manager pass a large message on to all processes.
  shout: (_, size) => siblings.send({ shout: 'ä'.repeat(size) }),
  renew: () => siblings.send({ renew: true }),
};

client.on(Events.MessageCreate, async (m) => {
  const [word, argument] = m.content.split(' ');
  if (word.startsWith('!')) await commands[word.slice(1)](m, argument);
});
client.on(Events.MessageCreate, shop.onMessage);
process.on('message', (message) => message.shouted && record('heard', null, firstShard, message.shouted.length));

// The version "throws" fails in one command of three, "catches" logs that error, "silent" never ends a command, and
// "ignores" ends it without an answer. In all versions /broken fails, and each command needs a service.
let uses = 0;
client.on(Events.InteractionCreate, async (interaction) => {
  if (interaction.commandName === 'pay') return shop.pay(interaction);
  record('command', interaction.guild, version);
  if (interaction.commandName === 'broken') throw new SyntaxError('it has never worked');
  if (isHeld(`refusal-${interaction.commandName}`)) throw new Error('the service is down');
  const waitsForService = isHeld('service');
  await pass('service');
  if (version.startsWith('silent')) await new Promise(() => {});
  if (version.startsWith('ignores')) return undefined;
  uses++;
  if (uses % 3 === 0 && version.startsWith('throws')) throw new TypeError('the new code is broken');
  if (uses % 3 === 0 && version.startsWith('catches')) console.error(new TypeError('the new code is broken'));
  // When the service is back, hundreds of commands answer at once. One that isn't deferred yet may then be too late.
  return interaction.reply('done').catch((error) => {
    if (!waitsForService || error.code !== UNKNOWN_INTERACTION) throw error;
  });
});
client.on(Events.Error, (error) => {
  if (error instanceof RangeError || error.code === UNKNOWN_INTERACTION) throw error;
});

record('started', null, firstShard);
sleep(Number(START_MS)).then(() => pass(`shard-${firstShard}`)).then(() => client.login(DISCORD_TOKEN));
