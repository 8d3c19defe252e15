import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { HELPERS, database } from './database.js';
import { CLIENT, FakeNode, message } from './node.js';

/** Longer than a test waits, so that no test passes by the bound. */
const BOUND = { load_timeout_ms: 600_000 };
const CRON = 'module.exports = function every(f) { setTimeout(() => { f(); every(f); }, 100); };';

/** Runs a program that prints at each message whether it has called `loaded`. */
async function run(t, code, welcome = BOUND) {
  const node = await FakeNode.run(t, {
    'bot.js': `${CLIENT} ${HELPERS}
      let state = 'loading';
      const loaded = () => { state = 'loaded'; };
      const ready = (listener) => client.once('ready', listener);
      const channel = () => client.channels.cache.first();
      async function load(ms = 400) { await db.query(ms); loaded(); }
      async function loop(ms, wait = sleep) { for (;;) { await client.rest.get('/status'); await wait(ms); } }
      client.on('messageCreate', () => console.log(state));
      ${code}`,
    'lib/node_modules/cron/index.js': CRON,
    ...await database(t),
  }, welcome);
  node.answerAfterMs = 10;
  return node;
}

/** Returns the state that the first event finds. */
async function stateAtFirstEvent(node) {
  await node.loaded();
  node.event('run', 1, 'MESSAGE_CREATE', message(1, ''));
  return node.until(() => node.lines[0]);
}

const readies = (node) => node.messages.filter((m) => m.op === 'ready');

describe('the first event waits for', { concurrency: 4 }, () => {
  for (const [name, code] of Object.entries({
    'an awaited load': `ready(async () => { await load(1500); })`,
    'an unawaited load': `ready(() => { load(1500); })`,
    'a then': `ready(() => { db.query(1500).then(loaded); })`,
    'a query that a then returns': `ready(() => { db.query(1).then(() => db.query(1500)).then(loaded); })`,
    'an awaited thenable': `ready(() => { (async () => { await db.find(1500); loaded(); })(); })`,
    'a returned thenable': `ready(() => { (async () => db.find(1500))().then(loaded); })`,
    'the then of a thenable': `ready(() => { db.find(1500).then(loaded); })`,
    'Promise.all': `ready(() => { Promise.all([db.query(1500)]).then(loaded); })`,
    'a race with a time limit': `ready(() => { Promise.race([db.query(1500), sleep(60_000)]).then(loaded); })`,
    'a promise with a time limit': `ready(() => {
      new Promise((resolve, reject) => {
        setTimeout(() => reject(new Error('slow')), 60_000);
        db.call(1500, resolve);
      }).then(loaded);
    })`,
    "a package's listener": `ready(db.loader(loaded))`,
    'a load after a sleep': `ready(async () => { await sleep(3000); load(); })`,
    'a load after several sleeps': `ready(async () => {
      await sleep(1000); await sleep(1000); await promises.setTimeout(1000); await sleep(600); load();
    })`,
    'a load in a timer': `ready(() => { setTimeout(load, 1000); })`,
    '150 requests': `ready(async () => { for (let i = 0; i < 150; i++) await client.rest.get('/a'); loaded(); })`,
    '150 short sleeps': `ready(async () => { for (let i = 0; i < 150; i++) await sleep(25); loaded(); })`,
    'a load beside a loop': `ready(async () => { loop(500); await load(3500); })`,
    'a load beside a wait': `ready(async () => { once(client, 'guildCreate').then(() => {}); await load(1500); })`,
    'a query beside a new listener': `ready(() => {
      const query = db.query(1500);
      client.on('guildCreate', () => {});
      query.then(loaded);
    })`,
    'a load from before the login': `load(3000)`,
    'a load after an awaited ready': `once(client, 'ready').then(() => load(1500))`,
    'a load in shardReady': `client.on('shardReady', () => { load(1500); })`,
  })) {
    test(name, async (t) => {
      const node = await run(t, code);
      assert.equal(await stateAtFirstEvent(node), 'loaded');
    });
  }
});

describe('the first event waits for 300 ms of silence after', () => {
  for (const [name, code] of Object.entries({
    'callbacks of a connection': `db.call(1, () => {});
      ready(() => { (function next(n) { db.call(20, n ? () => next(n - 1) : loaded); })(40); })`,
    'callbacks of fs': `ready(() => {
      const end = Date.now() + 1000;
      (function next() { fs.readFile(__filename, Date.now() < end ? next : loaded); })();
    })`,
    "a package's own work": `ready(() => { db.restore(40, loaded); })`,
    'a callback in a timer': `ready(() => { setTimeout(() => db.call(50, loaded), 1000); })`,
  })) {
    test(name, async (t) => {
      // A busy machine may stall the database for 300 ms.
      let state;
      for (let tries = 0; tries < 3 && state !== 'loaded'; tries++) state = await stateAtFirstEvent(await run(t, code));
      assert.equal(state, 'loaded');
    });
  }
});

describe("the first event doesn't wait for", { concurrency: 4 }, () => {
  for (const [name, code] of Object.entries({
    'a loop of half a second': `ready(() => loop(500))`,
    'a loop of three seconds': `ready(async () => { await loop(3000); })`,
    'a loop of an hour': `ready(() => loop(3_600_000))`,
    'a loop with timers/promises': `ready(() => loop(500, promises.setTimeout))`,
    'loops with async sleeps, which leave no silence': `ready(async () => {
      for (let i = 0; i < 5; i++) {
        loop(500, async (ms) => { await sleep(ms); });
        await sleep(100);
      }
    })`,
    "a loop in a package's listener": `ready(db.listener(() => loop(60_000)))`,
    'a loop from before the login': `loop(1000)`,
    'a recursive timer': `ready(function tick() { db.query(1).then(() => setTimeout(tick, 500)); })`,
    'an interval': `ready(async () => { await db.query(1); setInterval(() => db.query(50).then(() => {}), 40); })`,
    'an awaited interval': `ready(async () => { for await (const _ of promises.setInterval(100)) await db.query(1); })`,
    'cron': `ready(() => require('./lib/node_modules/cron')(() => load(1)))`,
    'reminders': `ready(() => { for (let i = 1; i < 1000; i++) sleep(i * 100_000).then(loaded); })`,
    'awaitMessages': `ready(async () => { await channel().awaitMessages({ max: 1 }); })`,
    'the end of a collector': `ready(async () => { await once(channel().createMessageCollector(), 'end'); })`,
    'the items of a collector': `ready(async () => { for await (const _ of channel().createMessageCollector()); })`,
    'events.once': `ready(async () => { await once(client, 'guildCreate'); })`,
    'a promise of an event': `ready(async () => { await new Promise((r) => client.once('guildCreate', r)); })`,
    "a driver's background": `ready(async () => { await db.connect(); })`,
    'a web server in use': `ready(() => {
      const server = require('node:http').createServer((_, response) => sleep(100).then(() => response.end()));
      server.listen(0, '127.0.0.1', () => setInterval(fetch, 50, 'http://127.0.0.1:' + server.address().port));
    })`,
  })) {
    test(name, async (t) => {
      const node = await run(t, code);
      await node.loaded();
    });
  }
});

test('a program that loads nothing is never busy, and is watched no longer', async (t) => {
  const node = await run(t, `
    ready(async () => { console.log('hello'); client.user.setActivity('a game'); setInterval(() => {}, 1000); });
    client.on('messageCreate', () => console.log(require('node:net').Socket.prototype.write.name));
  `);
  await stateAtFirstEvent(node);
  assert.deepEqual(readies(node), [{ op: 'ready', shards: [0], busy: false }]);
  await node.until(() => node.lines.length === 3);
  assert.notEqual(node.lines[2], 'watchedWrite');
});

test('the bound ends a load that never does', async (t) => {
  const node = await run(t, 'ready(() => new Promise(() => {}))', { load_timeout_ms: 500 });
  await node.loaded();
  assert.deepEqual(readies(node).map((m) => m.busy), [true, false]);
});

test("a sleep that ends after the bound isn't waited for", async (t) => {
  const code = `ready(async () => { setInterval(loaded, 4000); await sleep(5000); })`;
  const node = await run(t, code, { load_timeout_ms: 4500 });
  assert.equal(await stateAtFirstEvent(node), 'loading');
});

for (const code of ['ready(() => { load(1000); })', 'loaded()']) {
  test(`a standby is ready again when it is active and has loaded: ${code}`, async (t) => {
    const node = await run(t, code, { ...BOUND, standby: true });
    assert.deepEqual(await node.received('ready'), { op: 'ready', shards: [0], busy: false, standby: true });
    await node.sync();
    node.dispatch('BOTNODE', { active: true });
    assert.equal(await stateAtFirstEvent(node), 'loaded');
    assert.equal(readies(node).length, 2);
  });
}

test('a new login during the load is ready after it', async (t) => {
  const node = await run(t, `ready(async () => {
    load(1500);
    await client.destroy();
    await client.login('a token from a file');
  })`);
  assert.equal(await stateAtFirstEvent(node), 'loaded');
  assert.equal(node.identifies.length, 2);
});
