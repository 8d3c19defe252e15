// A discord.js bot that dumps its cache: see ../cache_test.go. DISCORD_URL is another address for Discord. FETCH is
// "GUILD/USER", whose roles are added to the dump.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { Base, BitField, Client, DataManager, Events, Partials } = require('discord.js');

const { CALLS, DISCORD_TOKEN, DISCORD_URL, FETCH, INTENTS } = process.env;
const NAME = path.basename(CALLS, '.calls');

const client = new Client({
  intents: Number(INTENTS),
  // With partials, an event brings into the cache what it names.
  partials: [Partials.Channel, Partials.Message, Partials.Reaction],
  rest: DISCORD_URL ? { api: `${DISCORD_URL}/api` } : {},
});

// An object is written out in its manager's cache. Elsewhere it is named by its id.
function plain(value, isInCache = false, parents = []) {
  if (typeof value === 'bigint') return String(value);
  if (value === null || typeof value !== 'object') return value;
  if (value instanceof BitField) return String(value.bitfield);
  if (value instanceof Date) return value.getTime();
  if (value === client || parents.includes(value)) return undefined;
  if (value instanceof Base && value.id && !isInCache) return `${value.constructor.name} ${value.id}`;
  const inner = (field, isCached) => plain(field, isCached, [...parents, value]);
  const entries = (map, isCached) => Object.fromEntries([...map].map(([key, field]) => [key, inner(field, isCached)]));
  if (value instanceof DataManager) return entries(value.cache, true);
  if (value instanceof Map) return entries(value);
  if (Array.isArray(value)) return value.map((element) => inner(element));
  const fields = entries(Object.entries(value));
  return isInCache ? { ...fields, class: value.constructor.name, roleIds: value._roles } : fields;
}

async function dump() {
  const channels = Object.fromEntries(client.channels.cache.map((c) => [c.id, c.guild ? c.name : plain(c, true)]));
  const cache = { guilds: plain(client.guilds), users: plain(client.users), channels };
  if (FETCH) {
    const [guild, user] = FETCH.split('/');
    const member = await client.guilds.cache.get(guild).members.fetch({ user, cache: false });
    cache.fetched = JSON.stringify(member._roles);
  }
  fs.writeFileSync(`${NAME}.cache`, JSON.stringify(cache));
}

client.once(Events.ClientReady, () => fs.appendFileSync(CALLS, `${process.pid} 0 ready 0 []\n`));
client.on(Events.InteractionCreate, async (interaction) => {
  if (interaction.commandName === 'dump') await dump();
  await interaction.reply(`${NAME} ${process.pid};`);
});
client.login(DISCORD_TOKEN);
