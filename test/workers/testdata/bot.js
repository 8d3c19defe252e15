// An ordinary discord.js bot. It answers "!echo X" and the command /work, and appends each call of a listener to the
// file CALLS (see ../doc.go). DISCORD_API is another address for Discord. With QUIET it answers nothing.
'use strict';

const fs = require('node:fs');
const { Client, Events, GatewayIntentBits: Intents } = require('discord.js');

const { CALLS, DISCORD_API, DISCORD_TOKEN, QUIET } = process.env;
const calls = fs.openSync(CALLS, 'a');

function record(kind, guild, ...details) {
  const now = Math.round((performance.timeOrigin + performance.now()) * 1000);
  fs.writeSync(calls, `${process.pid} ${now} ${kind} ${guild?.id ?? 0} ${JSON.stringify(details)}\n`);
}

const client = new Client({
  intents: [
    Intents.Guilds, Intents.GuildMembers, Intents.GuildVoiceStates, Intents.GuildMessages,
    Intents.GuildMessageReactions, Intents.MessageContent,
  ],
  // With the default of 50, a bot that gets 50 messages a second would never work off a backlog.
  rest: { globalRequestsPerSecond: 1000, ...(DISCORD_API && { api: DISCORD_API }) },
});

const named = (thing) => [thing.id, thing.name];
const member = (m) => [m.id, m.user.username, m.roles.cache.map((role) => role.name).sort()];
const message = (m) => [m.id, m.channel.name, m.author.username, m.content];
const reaction = (r, user) => [r.message.id, r.emoji.name, user.username];

client.once(Events.ClientReady, () => record('ready'));
client.on(Events.Error, (error) => record('error', null, String(error)));
client.on(Events.GuildCreate, (guild) => record('guild_join', guild, guild.name));
client.on(Events.GuildDelete, (guild) => record('guild_leave', guild, guild.name));
client.on(Events.ChannelCreate, (channel) => record('channel_create', channel.guild, named(channel)));
client.on(Events.ChannelDelete, (channel) => record('channel_delete', channel.guild, named(channel)));
client.on(Events.ThreadCreate, (thread) => record('thread_create', thread.guild, named(thread), thread.parent.name));
client.on(Events.ThreadDelete, (thread) => record('thread_delete', thread.guild, named(thread)));
client.on(Events.GuildRoleCreate, (role) => record('role_create', role.guild, named(role)));
client.on(Events.GuildRoleDelete, (role) => record('role_delete', role.guild, named(role)));
client.on(Events.GuildMemberAdd, (m) => record('member_join', m.guild, member(m)));
client.on(Events.GuildMemberUpdate, (old, m) => record('member_update', m.guild, member(old), member(m)));
client.on(Events.GuildMemberRemove, (m) => record('member_leave', m.guild, member(m)));
client.on(Events.VoiceStateUpdate, (old, now) => record('voice', now.guild, now.id, old.channelId, now.channelId));
client.on(Events.MessageUpdate, (old, m) => record('message_edit', m.guild, message(old), message(m)));
client.on(Events.MessageDelete, (m) => record('message_delete', m.guild, message(m)));
client.on(Events.MessageReactionAdd, (r, user) => record('reaction_add', r.message.guild, reaction(r, user)));
client.on(Events.MessageReactionRemove, (r, user) => record('reaction_remove', r.message.guild, reaction(r, user)));

client.on(Events.MessageCreate, async (m) => {
  record('message', m.guild, message(m));
  const [word, argument] = m.content.split(' ');
  if (word === '!crash') process.kill(process.pid, 'SIGKILL');
  if (word === '!exit') process.exit(0);
  if (word === '!print') console.log(argument, 'with', DISCORD_TOKEN);
  if (word === '!throw') throw new RangeError('on purpose');
  if (word === '!later') setTimeout(() => m.channel.send('later'), 100);
  if (word === '!echo' && !QUIET) await m.channel.send(`echo ${argument}`);
});

client.on(Events.InteractionCreate, async (interaction) => {
  record('command', interaction.guild, interaction.id);
  await interaction.deferReply();
  await interaction.editReply('edit');
  await interaction.followUp('follow-up');
});

client.login(DISCORD_TOKEN);
