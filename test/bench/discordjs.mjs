// The ordinary bot in discord.js, the same as bot/ordinary.go: four listeners of messages that mostly find nothing to
// do, one each for edits, deletions and reactions, and the command /hello. Only this one has /save. discord.js is that
// of the client tests. Its own limit of 50 requests a second is off, as for a bot that Discord allows more.
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';

const { Client, GatewayIntentBits } = createRequire(new URL('../clients/discordjs/', import.meta.url))('discord.js');
const { API, TOKEN, INTENTS } = process.env;

// A channel, a message and a user that the load never names.
const watched = '1';

const client = new Client({
  intents:
    Number(INTENTS) || [GatewayIntentBits.Guilds, GatewayIntentBits.GuildMessages, GatewayIntentBits.MessageContent],
  rest: { api: API, globalRequestsPerSecond: 1_000_000 },
  shards: 'auto',
});
client.on('messageCreate', async (m) => {
  if (m.author.bot || !m.content.startsWith('!ping ')) return;
  await m.channel.send({ content: `pong ${m.content.slice(6)}`, nonce: m.id, enforceNonce: true });
});
client.on('messageCreate', async (m) => {
  if (m.content.includes('discord.gg/')) await m.reply('No invites, please.');
});
client.on('messageCreate', async (m) => {
  if (m.content.toLowerCase().includes('free nitro')) await m.reply('That looks like a scam.');
});
client.on('messageCreate', async (m) => {
  if (m.mentions.users.has(watched)) await m.reply('They are away.');
});
client.on('messageUpdate', async (_, m) => {
  if (m.content.includes('discord.gg/')) await m.reply('No invites, please.');
});
client.on('messageDelete', async (m) => {
  if (m.channelId === watched) await m.channel.send('A message was deleted.');
});
client.on('messageReactionAdd', async (r) => {
  if (r.message.id === watched) await r.message.reply('Thanks for your vote.');
});
client.on('interactionCreate', async (i) => {
  if (!i.isChatInputCommand()) return;
  if (i.commandName === 'save') writeFileSync('saved.json', JSON.stringify({ last: i.id }));
  await i.reply('pong');
});
// Discord refuses an answer that is late; the ledger counts that, and the bot goes on.
process.on('unhandledRejection', () => {});

await client.login(TOKEN);
