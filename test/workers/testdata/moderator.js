// The bot of ../lateevents_test.go. It assumes that an event has just happened, and that its cache shows the present.
'use strict';

const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { ChannelType, Client, Events } = require('discord.js');

const { CALLS, DISCORD_API, DISCORD_TOKEN } = process.env;
const client = new Client({
  intents: ['Guilds', 'GuildMembers', 'GuildMessages', 'GuildVoiceStates', 'MessageContent'],
  rest: DISCORD_API ? { api: DISCORD_API } : {},
});
const record = (kind, id = '[]') => fs.appendFileSync(CALLS, `${process.pid} ${Date.now()}000 ${kind} 0 ${id}\n`);
const roleNamed = (guild, name) => guild.roles.cache.find((role) => role.name === name);

async function openTicket(guild) {
  const channel = await guild.channels.create({ name: 'ticket' });
  await channel.permissionOverwrites.edit(guild.id, { ViewChannel: false });
  await channel.permissionOverwrites.edit(guild.id, { SendMessages: false });
  const role = await guild.roles.create({ name: 'helper' });
  if (!guild.roles.cache.has(role.id)) record('stale');
  record('opened', channel.id);
}

const commands = {
  ping: (m, id) => m.channel.send(`pong ${id}`),
  help: (m) => m.reply('help'),
  async ticket(m) {
    await m.channel.messages.fetch(); // as for a transcript; it caches the commands that still wait
    await openTicket(m.guild);
  },
  async role(m, name) {
    await m.member.roles.add([roleNamed(m.guild, name)]);
    await m.guild.members.fetch({ user: [m.author.id] });
    record('given', name);
  },
  async rooms(m) {
    for (const name of ['create', 'room', 'lounge']) {
      const channel = await m.guild.channels.create({ name, type: ChannelType.GuildVoice });
      record(name, channel.id);
    }
  },
};

const chatTimes = new Map();

async function filterSpam(m) {
  const recent = [...chatTimes.get(m.author.id) ?? [], Date.now()].filter((at) => Date.now() - at < 5000);
  chatTimes.set(m.author.id, recent);
  if (recent.length > 5) await m.member.timeout(60_000);
  record('chat', m.content);
}

client.on(Events.MessageCreate, (m) => {
  if (m.author.bot) return undefined;
  const [name, argument] = m.content.split(' ');
  return name[0] === '!' ? commands[name.slice(1)](m, argument) : filterSpam(m);
});

client.on(Events.InteractionCreate, async (i) => {
  await i.deferReply();
  await i.member.roles.add([roleNamed(i.guild, 'a')]);
  await i.member.roles.remove([roleNamed(i.guild, 'b')]);
  await i.editReply('swapped');
});

client.on(Events.GuildMemberUpdate, (before, after) => {
  const gained = after.roles.cache.filter((role) => !before.roles.cache.has(role.id));
  for (const role of gained.values()) record('gained', role.name);
});

client.on(Events.VoiceStateUpdate, async (_, state) => {
  if (state.channel?.name !== 'create') return;
  await state.setChannel(state.guild.channels.cache.find((channel) => channel.name === 'room'));
  record('moved', state.id);
});

client.once(Events.ClientReady, async () => {
  record('ready');
  if (fs.existsSync('ticket-at-start.log')) await openTicket(client.guilds.cache.first());
});

process.on('uncaughtExceptionMonitor', () => record('error'));

async function main() {
  record('started');
  while (fs.existsSync('hold-start.log')) await sleep(20);
  await client.login(DISCORD_TOKEN);
}

main();
