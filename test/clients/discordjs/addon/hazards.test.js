import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CLIENT, FakeNode } from './node.js';

const HARMLESS = `
  clearTimeout(setTimeout(() => {}, 60_000));
  require('node:http').createServer().listen(0, '127.0.0.1');
  require('node:http').createServer().listen('./api');
  process.once('SIGINT', () => {});
  client.once('ready', () => require('node:util').promisify(setTimeout)(1));
`;

for (const [name, code, why] of [
  ['no job and no fixed port', HARMLESS, undefined],
  ['a long timer', `client.once('ready', () => setTimeout(() => {}, 60_000))`, 'runs a timer in bot.js'],
  ['an interval', 'setInterval(() => {}, 1000)', 'runs a timer in bot.js'],
]) {
  test(`the hazard of a program with ${name}`, async (t) => {
    const node = await FakeNode.run(t, { 'bot.js': `${CLIENT} ${code}` });
    await node.loaded();
    const { process } = await node.received('hello');
    assert.deepEqual(node.messages.findLast((m) => m.op === 'hazard'), why && { op: 'hazard', why, process });
  });
}

test('a process that never logs in reports its port', async (t) => {
  const node = await FakeNode.run(t, { 'web.js': `
    const { port } = new URL(process.env.BOTNODE_WORKER_URL);
    require('node:http').createServer().on('error', () => {}).listen(port, '127.0.0.1');
  ` });
  const hazard = await node.received('hazard');
  assert.match(hazard.why, /^listens on port \d+$/);
  assert.equal(hazard.level, undefined);
  assert.ok(hazard.process);
});
