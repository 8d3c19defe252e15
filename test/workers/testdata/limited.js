// The bot of ../hiddenlimits_test.go. It renames and locks channels, and lists a large guild's members.
'use strict';

const fs = require('node:fs');
const { Client, Events, RateLimitError } = require('discord.js');

/** @typedef {import('discord.js').Message<true>} Message */

const { CALLS, DISCORD_API, DISCORD_TOKEN } = process.env;
const client = new Client({
  intents: ['Guilds', 'GuildMembers', 'GuildMessages', 'MessageContent'],
  rest: {
    ...(DISCORD_API && { api: DISCORD_API }),
    // Otherwise the library itself queues each edit of a channel behind a rename that waits.
    rejectOnRateLimit: (limit) => limit.retryAfter > 60_000,
  },
});

/** @type {(kind: string, value: string | bigint) => void} */
const record = (kind, value) => fs.appendFileSync(CALLS, `${process.pid} ${Date.now()}000 ${kind} 0 ${value}\n`);

/** @type {() => Promise<string[]> | undefined} */
const fetchMemberIds = () =>
  client.guilds.cache
    .find((guild) => guild.memberCount > 1000)
    ?.members.fetch()
    .then((members) => [...members.keys()], () => []);

/** @type {Promise<string[]> | undefined} */
let fetchedAtStart;

/** @type {Record<string, (message: Message, argument: string) => Promise<unknown>>} */
const commands = {
  '!ping': (message, id) => message.channel.send(`pong ${id}`),
  async '!members'() {
    const ids = await (fetchedAtStart ?? fetchMemberIds());
    record('members', ids.reduce((all, id) => all ^ BigInt(id), 0n));
  },
  async '!rename'(message, name) {
    try {
      await message.channel.setName(name);
      record('renamed', name);
    } catch (error) {
      if (!(error instanceof RateLimitError)) throw error;
      record('limited', name);
    }
  },
  async '!lock'({ channel, guildId }) {
    if (channel.isThread()) await channel.setLocked();
    else await channel.permissionOverwrites.set([{ id: guildId, deny: 'SendMessages' }]);
    record('locked', channel.id);
  },
};

client.once(Events.ClientReady, () => {
  record('ready', '[]');
  fetchedAtStart = fetchMemberIds();
});
client.on(Events.MessageCreate, (message) => {
  const [name, argument] = message.content.split(' ');
  return commands[name]?.(message, argument);
});

const held = setInterval(() => {
  if (fs.existsSync('hold-start.log')) return;
  clearInterval(held);
  client.login(DISCORD_TOKEN);
}, 20);
