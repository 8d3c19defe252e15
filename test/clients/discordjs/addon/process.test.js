import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CLIENT, FakeNode, KEY, message } from './node.js';

const LEFT = '{"op":"left"}\n';

test('a program gets SIGTERM when it has left, once', async (t) => {
  const node = await FakeNode.run(t, { 'bot.js': `
    process.on('SIGTERM', (signal) => {
      console.log(signal);
      process.exit(7);
    });
    ${CLIENT}
  ` });
  await node.received('ready');
  node.program.kill('SIGTERM');
  await node.received('leave');
  node.program.kill('SIGTERM');
  await node.sync();
  node.links[0].end(LEFT);
  assert.deepEqual(await node.ended, [7, null]);
  assert.deepEqual(node.lines, ['SIGTERM']);
  assert.equal(node.messages.filter((m) => m.op === 'leave').length, 1);
});

test('a Bun that takes an upgrade for a response is told which version works', async (t) => {
  const node = await FakeNode.run(t, { 'bot.js': `
    const { prototype } = require('node:http').ClientRequest;
    const { emit } = prototype;
    prototype.emit = function (event, ...args) {
      return emit.call(this, event === 'upgrade' ? 'response' : event, ...args);
    };
    ${CLIENT}
  ` });
  assert.deepEqual(await node.ended, [1, null]);
  assert.match(node.lines.join(), /install Bun 1\.4 or newer/);
});

test('internal shards start at once, and a program without a handler ends by SIGTERM', async (t) => {
  const node = await FakeNode.run(t, { 'bot.js': CLIENT.replace('intents:', `shards: 'auto', intents:`) });
  assert.deepEqual(await node.received('ready'), { op: 'ready', shards: [0, 1], busy: false });
  const [first, second] = node.identifies;
  assert.equal(first.links, 1);
  assert.ok(second.at - first.at < 5000);
  node.program.kill('SIGTERM');
  await node.received('leave');
  node.links[0].write(LEFT);
  assert.deepEqual(await node.ended, [null, 'SIGTERM']);
});

for (const mode of ['process', 'worker']) {
  test(`ShardingManager starts a standby in the mode ${mode}, and ends with its link`, async (t) => {
    const node = await FakeNode.run(t, {
      'manager.js': `
        const { ShardingManager } = require('discord.js');
        const manager = new ShardingManager('bot.js', { mode: '${mode}', token: 'from a file', respawn: false });
        manager.spawn({ delay: 600_000, timeout: 60_000 }).then(() => console.log('spawned'));
      `,
      'bot.js': `${CLIENT} client.on('shardReady', (id) => console.log('shard', id));`,
    }, { standby: true });
    await node.printed('spawned');
    assert.deepEqual(node.identifies.map((d) => [d.token, ...d.shard]), [[KEY, 0, 2], [KEY, 1, 2]]);
    await node.until(() => node.messages.filter((m) => m.op === 'ready').length === 2);
    node.dispatch('BOTNODE', { active: true });
    await node.printed('shard 1');
    assert.deepEqual(node.lines, ['spawned', 'shard 1']);
    for (const link of node.links) link.destroy();
    assert.notEqual((await node.ended)[0], 0);
    assert.match(node.lines.at(-1), /^botnode: /);
  });
}

for (const status of [200, 400]) {
  test(`a program is busy until the request of its ready listener gets ${status}`, async (t) => {
    const node = await FakeNode.run(t, { 'bot.js': `${CLIENT} client.once('ready', () => client.rest.put('/a'));` });
    const busy = () => node.messages.filter((m) => m.op === 'ready').map((m) => Boolean(m.busy));
    const request = await node.request(0);
    assert.equal(request.event, undefined);
    await node.received('ready');
    request.answer(status, {});
    await node.until(() => (status === 200 ? busy().length > 1 : node.closed.length > 0));
    assert.deepEqual(busy(), status === 200 ? [true, false] : [true]);
    assert.deepEqual(node.done, []);
  });
}

test('a library that lacks a hook is only redirected', async (t) => {
  const node = await FakeNode.run(t, { 'bot.js': `
    const entry = require.resolve('discord.js');
    require(entry.replace('index.js', 'client/Client.js')); // the library's modules load in this order alone
    const { prototype } = require(entry.replace('index.js', 'client/websocket/WebSocketManager.js'));
    Object.defineProperty(prototype, 'triggerClientReady', { value: undefined });
    prototype.checkShardsReady = function () {
      this.status = 0;
      console.log('ready');
    };
    ${CLIENT}
    client.on('messageCreate', (m) => m.reply('an answer'));
  ` });
  assert.equal((await node.received('hello')).lacks, 'WebSocketManager.triggerClientReady');
  await node.printed('ready');
  await node.until(() => node.lines.some((line) => /^botnode: discord.js 14\S+ lacks WebSocketManager/.test(line)));
  node.dispatch('MESSAGE_CREATE', message(1, ''));
  assert.equal((await node.request(0)).authorization, `Bot ${KEY}`);
});

test('a process without the library is left alone', async (t) => {
  const node = await FakeNode.run(t, {
    'other.js': `console.log(typeof botnode, process.listenerCount('SIGTERM'), Object.keys(require.cache).length);`,
  });
  assert.deepEqual(await node.ended, [0, null]);
  assert.deepEqual(node.lines, ['undefined 0 32']);
  assert.deepEqual(node.links, []);
});
