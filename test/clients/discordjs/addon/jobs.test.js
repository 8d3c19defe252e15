import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CLIENT, FakeNode, message } from './node.js';

const EVERY = 'module.exports = function every(f) { return setTimeout(() => { f(); every(f); }, 1); };';

/** Runs a program that evaluates each message. */
async function run(t, code) {
  const node = await FakeNode.run(t, {
    'bot.js': `${CLIENT}
      const promises = require('node:timers/promises');
      const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
      const { log } = console;
      client.on('messageCreate', (m) => eval(m.content));
      ${code}`,
    'lib/node_modules/cron/index.js': EVERY,
    'lib/node_modules/long-timeout/index.js': EVERY,
    'lib/node_modules/pool/index.js': EVERY,
  });
  await node.received('ready');
  return node;
}

let position = 0;

/** Returns what the program prints while an event runs code, and then outlasts all short timers. */
async function during(node, code = '') {
  const n = ++position;
  const content = `log('from ${n}'); ${code}; sleep(50).then(() => sleep(50)).then(() => log('to ${n}'))`;
  node.event('run', n, 'MESSAGE_CREATE', message(n, content));
  await node.printed(`to ${n}`);
  return new Set(node.lines.slice(node.lines.indexOf(`from ${n}`) + 1, node.lines.indexOf(`to ${n}`)));
}

test('a pause holds every kind of job, and no other timer', async (t) => {
  const node = await run(t, `
    const loop = async (name, wait) => { for (;;) await wait(1).then(() => log(name)); };
    setInterval(log, 1, 'interval');
    (function chain() { log('chain'); setTimeout(chain, 1); })();
    loop('sleep', sleep);
    loop('promise', promises.setTimeout);
    loop('promisify', require('node:util').promisify(setTimeout));
    loop('wait', (ms) => promises.scheduler.wait(ms));
    client.once('ready', async () => { for await (const name of promises.setInterval(1, 'iterator')) log(name); });
    for (const name of ['cron', 'pool']) require('./lib/node_modules/' + name)(() => log(name));
  `);
  const all = await during(node, `setInterval(log, 1, 'event')`);
  assert.equal(all.size, 10);
  await node.pause();
  assert.deepEqual(await during(node), new Set(['pool', 'event']));
  node.order('resume');
  await during(node);
  assert.deepEqual(await during(node), all);
  node.order('linger');
  await node.open(0, 1);
  assert.deepEqual(await during(node), new Set(['pool', 'event']));
});

test('jobs that are at work during the pause stop at their next timer, but a callback may set one', async (t) => {
  const node = await run(t, `
    const input = new Promise((resolve) => process.stdin.once('data', resolve));
    process.stdin.on('data', () => setTimeout(() => log('callback'), 1));
    input.then(() => sleep(1)).then(() => log('loop'));
    setTimeout(() => input.then(() => setTimeout(log, 1, 'chain')));
    let cleared;
    input.then(() => { cleared = setTimeout(log, 1, 'cleared'); });
  `);
  const printed = () => node.lines.filter((line) => !/^(from|to) /.test(line)).sort();
  await node.pause();
  node.program.stdin.write('\n');
  await node.printed('callback');
  await during(node);
  await during(node, 'clearTimeout(cleared)');
  assert.deepEqual(printed(), ['callback']);
  node.order('resume');
  await node.printed('loop');
  await during(node);
  assert.deepEqual(printed(), ['callback', 'chain', 'loop']);
});

test("an event doesn't take over the one timer that a scheduler has for all jobs", async (t) => {
  const node = await run(t, `
    const every = require('./lib/node_modules/long-timeout');
    clearTimeout(every(() => {}));
  `);
  assert.deepEqual(await during(node, `every(() => log('job'))`), new Set(['job']));
  await node.pause();
  assert.deepEqual(await during(node), new Set());
});

test('an event and its request capture no stack', async (t) => {
  const node = await run(t, `
    let stacks = 0;
    globalThis.Error = new Proxy(Error, {
      set(target, name, value) {
        if (name === 'prepareStackTrace') stacks++;
        return Reflect.set(target, name, value);
      },
    });
  `);
  for (const n of [1, 2, 3, 4, 5, 6]) {
    node.event('run', n, 'MESSAGE_CREATE', message(n, `log(stacks); stacks = 0; m.reply('a')`));
    (await node.request(n - 1)).answer();
    await node.finished(n);
  }
  await node.until(() => node.lines.length === 6);
  assert.notEqual(node.lines[0], '0');
  assert.ok(node.lines.includes('0'), String(node.lines)); // a new connection captures one
});
