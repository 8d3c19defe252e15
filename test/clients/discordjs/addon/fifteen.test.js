// discord.js 15 isn't published, so a stand-in has its shape: an ES module whose client listens to its connections
// itself, with emitters that aren't those of Node.js. With a real build, ADDON_MODULES runs the other files' tests.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeNode, message } from './node.js';

const LIBRARY = `
  import { REST } from '@discordjs/rest';
  import { WebSocketManager as Connections } from '@discordjs/ws';
  import { AsyncEventEmitter } from '@vladfrangu/async_event_emitter';

  export { REST };
  export const version = '15.0.0';
  export class Collector extends AsyncEventEmitter {}
  export class GuildMemberManager {}

  export class WebSocketManager extends AsyncEventEmitter {
    options = {};
    getShardIds() { return [0]; }
    destroy() {}
    connect(token, rest) {
      const connections = new Connections({ token, rest, intents: 1, shardCount: 1 });
      return connections.on('dispatch', ({ data }) => void this.emit('dispatch', data, 0)).connect();
    }
  }

  export class Client extends AsyncEventEmitter {
    rest = new REST();
    ws = new WebSocketManager();
    channels = { cache: new Map() };
    cached = [];
    constructor() {
      super();
      this._attachEvents();
    }
    login(token) { return this.ws.connect(token, this.rest); }
    _attachEvents() { this.ws.on('dispatch', this._handlePacket.bind(this)); }
    _triggerClientReady() { this.emit('clientReady'); }
    async _handlePacket({ t, d }) {
      if (t === 'GUILD_CREATE') this._triggerClientReady();
      if (t !== 'MESSAGE_CREATE') return;
      this.cached.push(d.content.trim());
      this.emit('messageCreate', d);
    }
  }
`;

function filesOf(code) {
  return {
    'app/bot.mjs': `
      import { Client } from 'discord.js';
      const client = new Client();
      ${code}
      client.login('a token from a file');
    `,
    'app/node_modules/discord.js/package.json': '{"type": "module", "exports": "./src/index.js"}',
    'app/node_modules/discord.js/src/index.js': LIBRARY,
  };
}

const run = (t, code, welcome) => FakeNode.run(t, filesOf(code), welcome);

test('an event of discord.js 15 is done when its listener and its request are', async (t) => {
  const node = await run(t, `client.on('messageCreate', async () => await null ?? client.rest.post('/a'));`);
  const { library, lacks } = await node.received('hello');
  assert.deepEqual([library, lacks], ['discord.js 15.0.0', undefined]);
  assert.deepEqual((await node.loaded()).shards, [0]);
  node.event('run', 1, 'MESSAGE_CREATE', message(1, 'a'));
  const request = await node.request(0);
  await node.sync();
  assert.deepEqual([request.event, node.done.includes(1)], ['1', false]);
  request.answer();
  await node.finished(1);
});

test('a standby of discord.js 15 caches each event once, and calls listeners only for those that run', async (t) => {
  const node = await run(t, `
    client.once('clientReady', () => console.log('ready'));
    client.on('messageCreate', (m) => console.log(m.content, 'of', client.cached.join()));
    client.ws.on('dispatch', ({ d }) => d.content && console.log('raw', d.content));
  `, { standby: true });
  await node.received('ready');
  node.event('mute', 1, 'MESSAGE_CREATE', message(1, null)); // the library throws
  node.event('mute', 2, 'MESSAGE_CREATE', message(2, 'muted'));
  node.event('hold', 3, 'MESSAGE_CREATE', message(3, 'held'));
  await node.sync();
  node.dispatch('BOTNODE', { active: true, run: [3] });
  node.event('run', 4, 'MESSAGE_CREATE', message(4, 'new'));
  await node.printed('raw new');
  assert.deepEqual(node.lines.filter((line) => !line.startsWith('botnode:')),
    ['ready', 'held of muted,held', 'raw held', 'new of muted,held,new', 'raw new']);
  assert.equal(node.count('failed'), 1);
});

test('discord.js 15 is hooked beside a loader that runs in another thread', async (t) => {
  const node = await FakeNode.run(t, {
    'app/start.mjs': `
      import { register } from 'node:module';
      register('data:text/javascript,export const load = (url, context, next) => next(url, context);');
      await import('./bot.mjs');
    `,
    ...filesOf(`client.on('messageCreate', () => {});`),
  });
  assert.deepEqual((await node.loaded()).shards, [0]);
});

test("discord.js 15 isn't ready before all its shards have logged in", async (t) => {
  const node = await run(t, `
    client.ws.getShardIds = () => [0, 1];
    client.on('clientReady', () => console.log('ready'));
    client.on('messageCreate', () => {});
  `);
  await node.until(() => node.identifies.length > 0);
  await node.sync();
  assert.ok(!node.lines.includes('ready'));
});

test('a listener that an event adds to discord.js 15 with once is a wait for a user', async (t) => {
  const node = await run(t, `
    client.on('messageCreate', (m) => {
      if (m.content === 'ask') client.once('messageCreate', (answer) => console.log('answer', answer.content));
      else console.log('standing');
    });
  `);
  await node.loaded();
  node.event('run', 1, 'MESSAGE_CREATE', message(1, 'ask'));
  await node.finished(1);
  node.order('linger');
  await node.open(1, 0);
  node.event('feed', 2, 'MESSAGE_CREATE', message(2, 'yes'));
  await node.printed('answer yes');
  await node.open(0, 0);
  assert.ok(!node.lines.includes('standing'));
});
