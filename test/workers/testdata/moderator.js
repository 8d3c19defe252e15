// The bot of ../lateevents_test.go. It assumes that its cache shows the present.
'use strict';

const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { Client, Events } = require('discord.js');

const { CALLS, DISCORD_API, DISCORD_TOKEN } = process.env;
const client = new Client({
  intents: ['Guilds', 'GuildMembers', 'GuildMessages', 'MessageContent'],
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
  async ticket(m) {
    await m.channel.messages.fetch(); // as for a transcript; it caches the commands that still wait
    await openTicket(m.guild);
  },
  async role(m, name) {
    await m.member.roles.add([roleNamed(m.guild, name)]);
    await m.guild.members.fetch({ user: [m.author.id] });
    record('given', name);
  },
};

client.on(Events.MessageCreate, (m) => {
  const [name, argument] = m.content.split(' ');
  return name[0] === '!' && commands[name.slice(1)](m, argument);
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

client.once(Events.ClientReady, async () => {
  record('ready');
  if (fs.existsSync('ticket-at-start.log')) await openTicket(client.guilds.cache.first());
});

async function main() {
  record('started');
  while (fs.existsSync('hold-start.log')) await sleep(20);
  await client.login(DISCORD_TOKEN);
}

main();
