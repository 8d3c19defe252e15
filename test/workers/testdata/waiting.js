// The bot of ../notices_test.go. Its commands stop at various points, for as long as the test holds the process.
'use strict';

const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { Client, Events } = require('discord.js');

const { CALLS, DISCORD_TOKEN } = process.env;
const client = new Client({ intents: ['Guilds', 'GuildMembers', 'GuildMessages', 'MessageContent'] });
const record = (kind, text = '[]') => {
  fs.appendFileSync(CALLS, `${process.pid} ${Date.now() * 1000} ${kind} 0 ${text}\n`);
};

async function held(who = process.pid) {
  while (fs.existsSync(`hold-${who}.log`)) await sleep(20);
}

async function pause(interaction) {
  record('paused', interaction.id);
  await held();
}

// The program's own queue, whose work no listener awaits.
let queue = Promise.resolve();
function enqueue(work) {
  queue = queue.then(work);
}

const button = (id) => ({ type: 2, style: 1, label: id, custom_id: id });

const commands = {
  async silent(interaction) {
    await pause(interaction);
    await interaction.reply('real answer');
  },
  async thinking(interaction) {
    await interaction.deferReply();
    await pause(interaction);
    await interaction.editReply('real answer');
  },
  unawaited: (interaction) => enqueue(() => commands.thinking(interaction)),
  async replied(interaction) {
    await interaction.reply('real answer');
    await pause(interaction);
  },
  async edited(interaction) {
    await interaction.deferReply();
    await interaction.editReply('real answer');
    await pause(interaction);
  },
  async keyed(interaction) {
    record('key', globalThis.botnode.eventKey());
    await commands.thinking(interaction);
  },
  async menu(interaction) {
    const components = [{ type: 1, components: [button('collected'), button('persistent')] }];
    const response = await interaction.reply({ content: 'menu', components });
    response.createMessageComponentCollector({ filter: (click) => click.customId === 'collected' })
      .on('collect', (click) => click.reply('real answer'));
    record('collects');
  },
  async letters(interaction) {
    await interaction.reply('queued');
    for (let n = 1; n <= 10; n++) {
      enqueue(async () => {
        await sleep(20); // the queue's work is then no part of the event, which has finished
        await interaction.channel.send(`letter ${n}.`);
      });
    }
  },
};

client.on(Events.InteractionCreate, async (interaction) => {
  if (interaction.isChatInputCommand()) await commands[interaction.commandName](interaction);
  if (interaction.customId === 'persistent') await interaction.reply('real answer');
});
client.on(Events.MessageCreate, (m) => m.content.startsWith('!ping') && m.channel.send(`pong ${m.content.slice(6)}`));
client.once(Events.ClientReady, () => record('ready'));
record('started');
held('start').then(() => client.login(DISCORD_TOKEN));
