// A discord.js bot that joins a voice channel when it is ready, unless the file "silent" exists. Like
// @discordjs/voice, it gets Discord's answers through an adapter, and has no listener for events.
'use strict';

const fs = require('node:fs');
const { Client, Events } = require('discord.js');

const { CALLS, DISCORD_TOKEN, GUILD } = process.env;

const client = new Client({ intents: ['Guilds', 'GuildMembers', 'GuildVoiceStates', 'MessageContent'] });

/** @param {string} kind */
const record = (kind) => fs.appendFileSync(CALLS, `${process.pid} ${Date.now()}000 ${kind} 0 radio\n`);

client.once(Events.ClientReady, () => {
  record('ready');
  if (fs.existsSync('silent')) return;
  const guild = client.guilds.cache.get(GUILD);
  const channel = guild.channels.cache.find((each) => each.isVoiceBased());
  const adapter = guild.voiceAdapterCreator({
    onVoiceServerUpdate: () => record('plays'),
    onVoiceStateUpdate: (state) => state.channel_id || record('kicked'),
    destroy: () => {},
  });
  adapter.sendPayload({ op: 4, d: { guild_id: GUILD, channel_id: channel.id, self_mute: false, self_deaf: false } });
});
client.login(DISCORD_TOKEN);
