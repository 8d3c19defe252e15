import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HELPERS, database } from './database.js';
import { CLIENT, FakeNode, message } from './node.js';

/** Listeners whose work ends with `saved`. */
const WORKING = {
  'an awaited query': `async () => { await db.query(50); saved(); }`,
  'an unawaited function': `() => { (async () => { await db.query(20); await db.find(20); saved(); })(); }`,
  'a chain': `() => { db.query(20).then(() => sleep(20)).then(saved); }`,
  'a race with a wait for ever': `() => { Promise.race([db.query(20), new Promise(() => {})]).then(saved); }`,
  'the loser of a race': `() => { Promise.any([sleep(1), db.query(50).then(saved)]); }`,
  'a loser that an iterator has begun': `() => {
    const late = new Promise((resolve) => setTimeout(resolve, 1100));
    Promise.race((function* () { yield 1; yield (async () => { await late; saved(); })(); })());
  }`,
  'a request': `(m) => { m.reply('a').then(saved); }`,
  'a short timer': `() => { setTimeout(saved, 50); }`,
  'callbacks of a connection': `() => { db.call(20, () => db.call(20, saved)); }`,
  'callbacks of fs': `() => { fs.readFile(__filename, () => fs.stat('.', saved)); }`,
  'an event that is emitted later': `() => { setImmediate(() => client.emit('again', () => sleep(50).then(saved))); }`,
};
/** Listeners that leave nothing to wait for. */
const IGNORING = {
  'a plain listener': `() => {}`,
  'an async listener': `async () => { await null; }`,
  'an event that is emitted again': `() => { client.emit('again', () => {}); }`,
  'a reminder': `() => { setTimeout(() => {}, 60_000); }`,
  'a cleared timer': `() => { clearTimeout(setTimeout(() => {}, 500)); }`,
  'a line of output': `() => console.log('seen')`,
};

/** Has the add-on watch an event for a minute, since on a busy machine any work may outlast the usual second. */
const WATCH_LONGER = `
  const timers = require('node:timers');
  const set = timers.setTimeout;
  timers.setTimeout = (callback, ms, ...args) => set(callback, callback.name === 'forget' ? 60_000 : ms, ...args);
`;

/** Runs a program whose messages name their listener. `saved` uses the link, which keeps its order with `idle`. */
async function run(t, listeners, beforeLibrary = WATCH_LONGER) {
  const table = Object.entries(listeners).map(([name, code]) => `${JSON.stringify(name)}: ${code}`);
  const node = await FakeNode.run(t, {
    'bot.js': `${beforeLibrary} ${CLIENT} ${HELPERS}
      const link = require(Object.keys(require.cache).find((file) => file.endsWith('/discordjs/link.cjs')));
      const saved = () => link.send({ op: 'saved' });
      const listeners = { ${table.join(',\n')} };
      client.on('messageCreate', (m) => listeners[m.content](m));
      client.on('again', async (code) => { await code(); });
      db.query(1);`,
    ...await database(t),
  });
  node.answerAfterMs = 20;
  await node.loaded();
  return node;
}

// The position is also the message's id. The library would ignore a message with the id of the fake node's replies.
let position = 100;

/** Runs a paced event to its end, and returns its position and the ops that have come for it. */
async function pace(node, name, ended) {
  const from = node.messages.length;
  const n = ++position;
  const ops = () => node.messages.slice(from).map((m) => m.op).filter((op) => op === 'idle' || op === 'saved');
  node.dispatch('BOTNODE', { pace: [n] });
  node.event('run', n, 'MESSAGE_CREATE', message(n, name));
  await node.until(() => node.done.includes(n) && ended(ops()));
  await node.sync();
  return ops();
}

test('an event is idle after its work, awaited or not', async (t) => {
  const node = await run(t, WORKING);
  for (const name of Object.keys(WORKING)) {
    await t.test(name, async () => {
      assert.deepEqual(await pace(node, name, (sent) => sent.includes('idle')), ['saved', 'idle']);
    });
  }
});

test('an event that is ignored is idle at once', async (t) => {
  const node = await run(t, IGNORING);
  for (const name of Object.keys(IGNORING)) {
    await t.test(name, async () => assert.deepEqual(await pace(node, name, () => true), ['idle']));
  }
});

// A stack for each promise would slow the bot just when it has a backlog to work off.
test('a paced event captures no stacks', async (t) => {
  const countErrors = `${WATCH_LONGER}
    let errors = 0;
    globalThis.Error = new Proxy(Error, { construct: (...args) => ++errors && Reflect.construct(...args) });`;
  const node = await run(t, {
    awaits: `async () => {
      const before = errors;
      for (let i = 0; i < 100; i++) await Promise.race([i]);
      if (errors === before) saved();
    }`,
  }, countErrors);
  assert.deepEqual(await pace(node, 'awaits', (sent) => sent.includes('idle')), ['saved', 'idle']);
});

test("a package's Promise is left alone", async (t) => {
  const replacePromise = `${WATCH_LONGER}
    globalThis.Promise = class extends Promise { static any(value) { return value; } };`;
  const node = await run(t, { any: '() => { if (Promise.any(7) === 7) saved(); }' }, replacePromise);
  assert.deepEqual(await pace(node, 'any', (sent) => sent.includes('idle')), ['saved', 'idle']);
});

test('only a paced event is reported, also a held one', async (t) => {
  const node = await run(t, { ignored: '() => {}' });
  node.event('run', 901, 'MESSAGE_CREATE', message(1, 'ignored'));
  node.event('hold', 902, 'MESSAGE_CREATE', message(2, 'ignored'));
  node.dispatch('BOTNODE', { pace: [902], run: [902] });
  await node.received('idle');
  assert.deepEqual(node.idle, [902]);
});

test('an event is watched only for a second', async (t) => {
  const node = await run(t, { slow: '() => { sleep(1100).then(saved); }' }, '');
  assert.deepEqual(await pace(node, 'slow', (sent) => sent.includes('saved')), ['saved']);
});
