import assert from 'node:assert/strict';
import { test } from 'node:test';
import { APPLICATION, CHANNEL, CLIENT, FakeNode, GUILD, USER, message } from './node.js';

test('an event is done when its listeners and requests are', async (t) => {
  const node = await FakeNode.run(t, { 'bot.js': `${CLIENT}
    const input = () => require('node:events').once(process.stdin, 'data');
    client.on('error', (error) => console.log('error', error.message));
    client.on('raw', (packet) => packet.d.botnode && console.log('the field is left'));
    client.on('messageCreate', (m) => void client.emit(m.content, m));
    client.on('nested', async (m) => {
      await input();
      console.log(botnode.eventKey());
    });
    client.on('unawaited', (m) => void m.reply('one').then(() => m.reply('two')));
    client.on('late', (m) => void input().then(() => m.reply('late')));
    client.on('rejects', async () => { throw new Error('rejected'); });
    client.on('collect', (m) => m.channel.createMessageCollector({ max: 2 }).on('collect', input));
  ` });
  await node.received('ready');
  const send = (n, content) => node.event('run', n, 'MESSAGE_CREATE', message(n, content));
  const staysOpen = async (n) => {
    await node.sync();
    assert.ok(!node.done.includes(n));
  };

  send(1, 'nested');
  await staysOpen(1);
  node.program.stdin.write('\n');
  await node.finished(1);
  await node.printed('key-1');

  send(2, 'unawaited');
  for (const n of [0, 1]) {
    const request = await node.request(n);
    assert.equal(request.event, '2');
    await staysOpen(2);
    request.answer();
  }
  await node.finished(2);

  send(3, 'late');
  await node.finished(3);
  node.program.stdin.write('\n');
  assert.equal((await node.request(2)).event, '3;late');
  await node.until(() => node.count('late') === 1);

  send(4, 'rejects');
  await node.finished(4);
  await node.printed('error rejected');
  assert.equal(node.count('failed'), 1);
  const { stack, ...error } = await node.received('error');
  assert.deepEqual(error, { op: 'error', event: 4, why: 'Error: rejected' });
  assert.match(stack, /^Error\n {4}at .*:\d+:\d+/);

  send(5, 'collect');
  send(6, 'collected');
  await staysOpen(6);
  node.program.stdin.write('\n');
  await node.finished(6);
  assert.deepEqual(node.lines, ['key-1', 'error rejected']);
});

test('the timeout closes an event, but not before its requests have ended', async (t) => {
  const node = await FakeNode.run(t, { 'bot.js': `${CLIENT}
    client.on('messageCreate', async (m) => {
      if (m.content) await m.reply(m.content);
      await new Promise(() => {});
    });
  ` }, { timeout_ms: 20 });
  await node.received('ready');
  for (const [n, content] of ['sent', 'queued', ''].entries()) {
    node.event('run', n + 1, 'MESSAGE_CREATE', message(n + 1, content));
  }
  await node.finished(3);
  assert.deepEqual(node.done, [3]);
  for (const n of [0, 1]) (await node.request(n)).answer();
  await node.finished(2);
  assert.deepEqual(node.done, [3, 1, 2]);
  assert.equal(node.count('timed_out'), 3);
});

for (const [kind, listener] of Object.entries({
  'throws': `() => { throw new Error('fatal'); }`,
  'rejects': `async () => { throw new Error('fatal'); }`,
  'leaves a refused request unhandled': `(m) => void m.reply('refused')`,
})) {
  test(`an event isn't done if the process ends since its listener ${kind}`, async (t) => {
    const node = await FakeNode.run(t, { 'bot.js': `${CLIENT} client.on('messageCreate', ${listener});` });
    await node.received('ready');
    node.event('run', 1, 'MESSAGE_CREATE', message(1, ''));
    if (listener.includes('reply')) (await node.request(0)).answer(403, { code: 50013, message: 'fatal' });
    assert.deepEqual(await node.ended, [1, null]);
    await node.until(() => node.closed.length > 0);
    assert.match(node.lines.join('\n'), /Error.*: fatal/);
    assert.deepEqual(node.done, []);
  });
}

test('a standby keeps its cache, and makes the held calls with the objects as they were', async (t) => {
  const node = await FakeNode.run(t, { 'bot.js': `${CLIENT}
    client.on('shardReady', () => console.log('shard ready'));
    client.once('ready', () => console.log('ready'));
    client.ws.on('MESSAGE_CREATE', (data) => console.log('raw', data.content));
    client.on('messageCreate', (m) => console.log('created', m.content, m.channel.name));
    client.on('messageUpdate', (old, m) => console.log(old.content, '>', m.content, botnode.eventKey()));
    client.on('interactionCreate', (i) => console.log('command', i.commandName));
  ` }, { standby: true });
  await node.received('ready');
  const data = { id: APPLICATION, type: 1, name: 'ping' };
  const command = { id: USER.id, application_id: APPLICATION, type: 2, user: USER, data, entitlements: [] };
  node.event('mute', 0, 'MESSAGE_CREATE', { ...message(0, 'the library throws'), attachments: [null] });
  node.event('mute', 1, 'MESSAGE_CREATE', message(1, 'a'));
  node.event('hold', 2, 'MESSAGE_UPDATE', message(1, 'b'));
  node.event('hold', 3, 'MESSAGE_UPDATE', message(1, 'c'));
  node.event('hold', 4, 'MESSAGE_CREATE', message(2, 'new'));
  node.event('hold', 5, 'INTERACTION_CREATE', { ...command, authorizing_integration_owners: {} });
  node.event('mute', 6, 'CHANNEL_DELETE', { id: CHANNEL, guild_id: GUILD, type: 0 });
  node.dispatch('BOTNODE', { drop: [3] });
  await node.sync();
  assert.deepEqual(node.lines, []);
  assert.equal(node.count('failed'), 1);

  node.dispatch('BOTNODE', { active: true, run: [2, 4, 5] });
  await node.printed('command ping');
  await node.finished(5);
  const calls = ['shard ready', 'ready', 'a > b key-2', 'raw new', 'created new general', 'command ping'];
  assert.deepEqual(node.lines, calls);
  assert.deepEqual(node.done.slice(1), [2, 4, 5]);
});

test('the node is told once that the program asks for the keys of its events', async (t) => {
  const node = await FakeNode.run(t, { 'bot.js': `${CLIENT}
    client.once('ready', () => console.log('outside', botnode.eventKey()));
    client.on('messageCreate', (m) => console.log(m.content === 'key' ? botnode.eventKey() : m.content));
  ` });
  const reports = () => node.messages.filter((m) => m.op === 'keyed').length;
  await node.printed('outside undefined');
  node.event('run', 1, 'MESSAGE_CREATE', message(1, 'other'));
  await node.finished(1);
  assert.equal(reports(), 0);

  for (const n of [2, 3]) node.event('run', n, 'MESSAGE_CREATE', message(n, 'key'));
  await node.printed('key-3');
  await node.finished(3);
  assert.equal(reports(), 1);
});

test('the events that have finished are reported before an exit on purpose', async (t) => {
  const node = await FakeNode.run(t, { 'bot.js': `${CLIENT}
    let finishSecond;
    client.on('messageCreate', async (m) => {
      if (m.content === 'for ever') await new Promise(() => {});
      if (m.content === 'until the exit') await new Promise((resolve) => { finishSecond = resolve; });
      if (m.content !== 'exit') return;
      setImmediate(() => process.exit(0)); // before the report that the next line schedules
      finishSecond();
      await new Promise(() => {});
    });
  ` });
  await node.received('ready');
  for (const [i, content] of ['for ever', 'until the exit', 'exit'].entries()) {
    node.event('run', i + 1, 'MESSAGE_CREATE', message(i + 1, content));
  }
  assert.deepEqual(await node.received('quit'), { op: 'quit', event: 3, events: [1, 3] });
  assert.deepEqual((await node.received('done')).events, [2]);
});

test('an error whose message was changed has no stack', async (t) => {
  const node = await FakeNode.run(t, { 'bot.js': `${CLIENT}
    client.on('error', () => {});
    client.on('messageCreate', async (m) => {
      const error = new Error(m.content);
      void error.stack;
      throw Object.assign(error, { message: 'changed' });
    });
  ` });
  await node.received('ready');
  node.event('run', 1, 'MESSAGE_CREATE', message(1, 'x\n    at any words:1:1'));
  assert.deepEqual(await node.received('error'), { op: 'error', event: 1, why: 'Error: changed' });
});

test('a long error fits a line of the link', async (t) => {
  const node = await FakeNode.run(t, { 'bot.js': `${CLIENT}
    client.on('error', () => {});
    client.on('messageCreate', async () => {
      const error = new Error('x'.repeat(2 << 20));
      error.stack += '\\n    at cause:1:1'.repeat(1 << 17);
      throw error;
    });
  ` });
  await node.received('ready');
  node.event('run', 1, 'MESSAGE_CREATE', message(1, 'x'));
  const { why, stack } = await node.received('error');
  assert.deepEqual([why.length, stack.length], [500, 8000]);
});
