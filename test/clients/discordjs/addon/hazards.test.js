import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CLIENT, FakeNode } from './node.js';

const HARMLESS = `
  fs.writeFileSync('out.txt', '');
  fs.appendFileSync('out.txt', '');
  fs.readdirSync('.');
  fs.readdirSync('commands.d');
  fs.existsSync('bot.sqlite');
  for (const name of ['schema.sql', 'card.PNG', 'a.ttf', 'help.md', 'locales/en.json']) fs.readFile(name, () => {});
  clearTimeout(setTimeout(() => {}, 60_000));
  require('node:http').createServer().listen(0, '127.0.0.1');
  client.once('ready', () => require('node:util').promisify(setTimeout)(1));
`;

for (const [code, why] of [
  [HARMLESS, /^none$/],
  [`require('./a.json')`, /^has read .*a\.json/],
  [`fs.promises.readFile('a.json'); fs.writeFileSync('b', ''); fs.renameSync('b', 'a.json')`, /^keeps state/],
  [`fs.existsSync('new.json') || fs.createWriteStream('new.json')`, /^keeps state in .*new\.json/],
  [`try { require('./b.json'); } catch { fs.writeFileSync('b.json', '{}'); }`, /^keeps state/],
  [`fs.existsSync('bans.txt'); fs.appendFileSync('bans.txt', '1')`, /^keeps state/],
  [`fs.readFile('notes.md', () => {}); fs.writeFileSync('notes.md', '')`, /^keeps state/],
  [`fs.writeFileSync('b', ''); fs.symlinkSync('b', 'c'); fs.readFileSync('c'); fs.writeFileSync('b', '')`, /^keeps/],
  [`fs.readFile('bot.sqlite', () => {})`, /^has read/],
  [`require('./module.cjs')`, /^keeps state/],
  [`require('node:http').createServer().listen('./api')`, /^listens on/],
  [`client.once('ready', () => setTimeout(() => {}, 60_000))`, /^runs a timer in bot\.js/],
  [`process.once('SIGINT', () => {})`, /^handles SIGINT/],
]) {
  test(`the hazard of ${code}`, async (t) => {
    const node = await FakeNode.run(t, {
      'bot.js': `const fs = require('node:fs'); ${CLIENT} ${code}`,
      'a.json': '{}',
      'commands.d/ping.js': '',
      'module.cjs': `import('node:fs').then(({ openSync }) => openSync('a.json', 'r+'));`,
    });
    await node.until(() => node.messages.some((m) => m.op === 'ready' && !m.busy));
    assert.match(node.messages.findLast((m) => m.op === 'hazard')?.why ?? 'none', why);
  });
}

test('a process that never logs in reports its port', async (t) => {
  const node = await FakeNode.run(t, { 'web.js': `
    const { port } = new URL(process.env.BOTNODE_WORKER_URL);
    require('node:http').createServer().on('error', () => {}).listen(port, '127.0.0.1');
  ` });
  const hazard = await node.received('hazard');
  assert.match(hazard.why, /^listens on port \d+$/);
  assert.equal(hazard.level, 0);
  assert.ok(hazard.process);
});

for (const [kind, welcome, level] of [['pauses', {}, 0], ["doesn't pause", { process: undefined }, 2]]) {
  test(`a job has level ${level} at a node that ${kind}`, async (t) => {
    const node = await FakeNode.run(t, { 'bot.js': `setInterval(() => {}, 1000); ${CLIENT}` }, welcome);
    await node.received('ready');
    const hazards = node.messages.filter((m) => m.op === 'hazard');
    assert.equal(Math.max(...hazards.map((m) => m.level)), level);
    assert.equal(hazards.find((m) => m.level === 0).process, (await node.received('hello')).process);
  });
}
