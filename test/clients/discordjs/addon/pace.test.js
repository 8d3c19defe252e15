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
  'an answer that comes in parts': `() => { db.stream(3, 50).then(saved); }`,
  'a request': `(m) => { m.reply('a').then(saved); }`,
  'a query after a sleep of seconds': `() => { sleep(2100).then(() => db.query(20)).then(saved); }`,
  'a query before a long sleep': `async () => { await db.query(20); saved(); sleep(60_000).then(saved); }`,
  'a query beside a long sleep': `() => { Promise.all([sleep(60_000), db.query(50).then(saved)]); }`,
  'a wait for a package beside a long sleep': `() => {
    const answer = new Promise((resolve) => db.later(50, resolve));
    setTimeout(() => {}, 60_000);
    promises.setTimeout(60_000).then(saved);
    answer.then(saved);
  }`,
  'a child process under a time limit': `async () => {
    await new Promise((resolve, reject) => {
      setTimeout(reject, 60_000);
      require('node:child_process').spawn('sleep', ['0.1']).on('exit', resolve);
    });
    saved();
  }`,
  'a query under a time limit': `async () => {
    await new Promise((resolve, reject) => {
      setTimeout(reject, 60_000);
      db.call(50, resolve);
    });
    saved();
  }`,
  'a query beside a collector': `(m) => { m.channel.createMessageCollector(); db.query(50).then(saved); }`,
  'an awaited child process': `async () => {
    await require('node:util').promisify(require('node:child_process').execFile)('sleep', ['0.1']);
    saved();
  }`,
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
  'a wait for a user': `(m) => { m.channel.awaitMessages({ max: 1, filter: () => false }).then(saved); }`,
  'a song': `() => {
    const player = require('node:child_process').spawn('cat');
    player.stdin.write('music');
  }`,
  'a cooldown': `() => { setTimeout(() => {}, 3000); }`,
  'a reminder': `() => { setTimeout(() => {}, 60_000); }`,
  'a cleared timer': `() => { clearTimeout(setTimeout(() => {}, 500)); }`,
  'a line of output': `() => console.log('seen')`,
};
/** Listeners that end up asleep, or leave a promise that never settles. */
const SLEEPING = {
  'a transaction': `async () => { await db.transaction(() => db.query(1)); }`,
  'an unawaited transaction': `() => { db.transaction(() => db.query(1)); }`,
  'a transaction before a sleep': `async () => { await db.transaction(() => db.query(1)); await sleep(60_000); }`,
  'an awaited sleep': `async (m) => { await m.reply('a'); await db.query(1); await sleep(60_000); }`,
  'an unawaited sleep': `() => { (async () => { await sleep(60_000); })().catch(saved); }`,
  'a returned sleep': `async () => { await (async () => sleep(60_000))(); }`,
  'the sleeps of Node.js': `() => Promise.all([
    promises.setTimeout(60_000, 1, { signal: new AbortController().signal }),
    promises.scheduler.wait(60_000),
    require('node:util').promisify(setTimeout)(60_000),
  ])`,
};

/** Runs a program whose messages name their listener. `saved` uses the link, which keeps its order with `idle`. */
async function run(t, listeners) {
  const table = Object.entries(listeners).map(([name, code]) => `${JSON.stringify(name)}: ${code}`);
  const node = await FakeNode.run(t, {
    'bot.js': `${CLIENT} ${HELPERS}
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

test('a long sleep is no work, and neither is a wait that nothing can end', async (t) => {
  const node = await run(t, SLEEPING);
  for (const name of Object.keys(SLEEPING)) {
    await t.test(name, async () => {
      const n = ++position;
      node.dispatch('BOTNODE', { pace: [n] });
      node.event('run', n, 'MESSAGE_CREATE', message(n, name));
      await node.until(() => node.idle.includes(n));
    });
  }
});

test('only a paced event is reported, also a held one', async (t) => {
  const node = await run(t, { ignored: '() => {}' });
  node.event('run', 901, 'MESSAGE_CREATE', message(1, 'ignored'));
  node.event('hold', 902, 'MESSAGE_CREATE', message(2, 'ignored'));
  node.dispatch('BOTNODE', { pace: [902], run: [902] });
  await node.received('idle');
  assert.deepEqual(node.idle, [902]);
});

test('events that share a connection are both idle when it has answered', async (t) => {
  const node = await run(t, { query: 'async () => { await db.query(50); }' });
  node.dispatch('BOTNODE', { pace: [901, 902] });
  node.event('run', 901, 'MESSAGE_CREATE', message(901, 'query'));
  node.event('run', 902, 'MESSAGE_CREATE', message(902, 'query'));
  await node.until(() => node.idle.length === 2);
  assert.deepEqual(node.idle, [901, 902]);
});
