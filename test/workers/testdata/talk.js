// An ordinary discord.js bot that keeps its conversations in memory. It has a periodic job and a port, and plays songs
// through the server at VOICE, as a client of Lavalink does. What it stores goes to the file CALLS.
'use strict';

const fs = require('node:fs');
const http = require('node:http');
const net = require('node:net');
const readline = require('node:readline');
const { ButtonStyle, Client, ComponentType, Events, MessageFlags, TextInputStyle } = require('discord.js');

const VERSION = 'version 1';
const { CALLS, DISCORD_API, DISCORD_TOKEN, VOICE } = process.env;
const time = 300_000;

const client = new Client({
  intents: ['Guilds', 'GuildMembers', 'GuildVoiceStates', 'GuildMessages', 'GuildMessageReactions', 'MessageContent'],
  rest: DISCORD_API ? { api: DISCORD_API } : {},
});

/** @type {Set<string>} the channels whose buttons a collector answers */
const collecting = new Set();
/** @type {Map<string, number>} the score of each channel's game */
const games = new Map();
/** @type {Map<string, {songs: string[], channel: import('discord.js').TextChannel}>} by guild */
const queues = new Map();

/** @type {(kind: string, text: string) => void} */
const record = (kind, text) => fs.appendFileSync(CALLS, `${process.pid} ${Date.now()}000 ${kind} 0 ${text}\n`);

/** @param {object[]} components */
const row = (components) => [{ type: ComponentType.ActionRow, components }];

/** @param {string[]} ids */
const buttons = (...ids) =>
  row(ids.map((id) => ({ type: ComponentType.Button, style: ButtonStyle.Primary, customId: id, label: id })));

/** @type {(guild: import('discord.js').Guild, channel: string | null) => void} */
const setVoice = (guild, channel) =>
  guild.shard.send({ op: 4, d: { guild_id: guild.id, channel_id: channel, self_mute: false, self_deaf: true } });

/** @type {Record<string, (i: import('discord.js').ChatInputCommandInteraction) => Promise<unknown>>} */
const commands = {
  version: (i) => i.reply(VERSION),
  panel: (i) => i.reply({ content: 'panel', components: buttons('role', 'outdated') }),

  async pages(i) {
    let page = 1;
    collecting.add(i.channelId);
    const response = await i.reply({ content: 'page 1', components: buttons('next') });
    response.createMessageComponentCollector({ time }).on('collect', (click) => click.update(`page ${++page}`));
  },

  async buy(i) {
    record('store', 'charged');
    collecting.add(i.channelId);
    await i.reply({ content: 'charged', components: buttons('confirm'), flags: MessageFlags.Ephemeral });
    const click = await (await i.fetchReply()).awaitMessageComponent({ time });
    record('store', 'delivered');
    await click.update({ content: 'delivered', components: [] });
  },

  async form(i) {
    const customId = `form-${i.channelId}`;
    const input = { type: ComponentType.TextInput, style: TextInputStyle.Short, customId: 'name', label: 'Name' };
    await i.showModal({ customId, title: 'form', components: row([input]) });
    const form = await i.awaitModalSubmit({ time, filter: (submitted) => submitted.customId === customId });
    record('store', form.fields.getTextInputValue('name'));
    await form.reply(`hello ${form.fields.getTextInputValue('name')}`);
  },

  async quiz(i) {
    const answers = [];
    await i.reply('quiz');
    for (const n of [1, 2, 3]) {
      await i.channel.send(`question ${n}`);
      const typed = await i.channel.awaitMessages({ time, max: 1, filter: (m) => m.author.id === i.user.id });
      answers.push(typed.first().content);
    }
    record('store', answers.join(' '));
    await i.channel.send(`answers ${answers.join(' ')}`);
  },

  async game(i) {
    games.set(i.channelId, 0);
    await i.reply({ content: 'score 0', components: buttons('hit') });
  },

  async vote(i) {
    await i.reply('vote');
    const message = await i.channel.send('votes 0');
    const collector = message.createReactionCollector({ time, max: 3 });
    collector.on('collect', () => message.edit(`votes ${collector.total}`));
    collector.on('end', () => record('store', `votes ${collector.total}`));
  },

  async remind(i) {
    await i.reply('noted'); // first, since the reminder may be due already
    setTimeout(() => {
      record('store', 'reminded');
      i.channel.send('reminder');
    }, Number(i.options.getString('text')) - Date.now());
  },

  async play(i) {
    const queue = queues.get(i.guildId) ?? { songs: [], channel: i.channel };
    queues.set(i.guildId, queue);
    const place = queue.songs.push(i.options.getString('text'));
    await i.reply(`queued at ${place}`);
    if (place === 1) setVoice(i.guild, i.guild.channels.cache.find((channel) => channel.isVoiceBased()).id);
  },
};

/** @param {{guild_id: string, token: string}} server */
async function playQueue(server) {
  const { songs, channel } = queues.get(server.guild_id);
  const [host, port] = VOICE.split(':');
  const socket = net.connect(Number(port), host);
  const ends = readline.createInterface({ input: socket })[Symbol.asyncIterator]();
  socket.write(`${server.token}\n`);
  for (; songs.length > 0; songs.shift()) {
    socket.write(`${songs[0]}\n`);
    await channel.send(`playing ${songs[0]}`);
    await ends.next();
  }
  socket.end();
  queues.delete(server.guild_id);
  setVoice(channel.guild, null);
  await channel.send('queue ended');
}

/** @param {import('discord.js').ButtonInteraction} click */
async function clicked(click) {
  if (click.customId === 'role') {
    record('store', 'role');
    await click.reply({ content: 'role given', flags: MessageFlags.Ephemeral });
  } else if (games.has(click.channelId)) {
    games.set(click.channelId, games.get(click.channelId) + 1);
    record('store', `score ${games.get(click.channelId)}`);
    await click.update(`score ${games.get(click.channelId)}`);
  } else if (!collecting.has(click.channelId)) {
    await click.reply({ content: 'expired', flags: MessageFlags.Ephemeral });
  }
}

client.once(Events.ClientReady, () => {
  record('ready', VERSION);
  setInterval(() => record('tick', VERSION), 100);
});
client.on(Events.Error, (error) => record('store', `error ${error}`));
client.on(Events.Raw, (packet) => {
  if (packet.t === 'VOICE_SERVER_UPDATE') playQueue(packet.d);
});
client.on(Events.MessageCreate, (m) => {
  if (!m.author.bot) record('store', `points for ${m.content}`);
});
client.on(Events.InteractionCreate, async (i) => {
  if (i.isChatInputCommand()) await commands[i.commandName](i);
  if (i.isButton()) await clicked(i);
});

http.createServer((_, response) => response.end(VERSION)).listen(8080, '127.0.0.1');
client.login(DISCORD_TOKEN);
