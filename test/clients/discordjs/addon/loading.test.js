import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { HELPERS, database } from './database.js';
import { CLIENT, FakeNode, message } from './node.js';

/** Longer than a test waits, so that no test passes by the bound. */
const BOUND = { load_timeout_ms: 600_000 };
const CRON = 'module.exports = function every(f) { setTimeout(() => { f(); every(f); }, 100); };';
const DELAY = `module.exports = (ms, fails) => new Promise((resolve, reject) => {
  setTimeout(() => (fails ? reject() : resolve()), ms);
});`;
/** What TypeScript makes of an async function, without its handling of errors. */
const TSLIB = `exports.awaiter = (body) => new Promise((resolve) => {
  const generator = body();
  (function step(result) {
    if (result.done) resolve(result.value);
    else new Promise((adopt) => adopt(result.value)).then((value) => step(generator.next(value)));
  })(generator.next());
});`;

/** Runs a program that prints at each message whether it has called `loaded`. */
async function run(t, code, welcome = BOUND, beforeLibrary = '') {
  const node = await FakeNode.run(t, {
    'bot.js': `${HELPERS}
      const { awaiter } = require('./lib/node_modules/tslib');
      let state = 'loading';
      const loaded = () => { state = 'loaded'; };
      const ready = (listener) => client.once('ready', listener);
      const channel = () => client.channels.cache.first();
      async function load(ms = 400) { await db.query(ms); loaded(); }
      async function loop(ms, wait = sleep) { for (;;) { await client.rest.get('/status'); await wait(ms); } }
      ${beforeLibrary}
      ${CLIENT}
      client.on('messageCreate', () => { console.log(state); console.error('end of the errors'); });
      ${code}`,
    'lib/node_modules/cron/index.js': CRON,
    'lib/node_modules/delay/index.js': DELAY,
    'lib/node_modules/tslib/index.js': TSLIB,
    ...await database(t),
  }, welcome);
  node.answerAfterMs = 10;
  return node;
}

/** Returns the state that the first event finds. */
async function stateAtFirstEvent(node) {
  await node.loaded();
  node.event('run', 1, 'MESSAGE_CREATE', message(1, ''));
  return node.until(() => node.lines.find((line) => /^load(ing|ed)$/.test(line)));
}

/** Returns the add-on's line about the wait, if the wait was long enough for one. */
async function logOfWait(node) {
  await node.loaded();
  node.event('run', 1, 'MESSAGE_CREATE', message(1, ''));
  await node.printed('end of the errors');
  return node.lines.find((line) => line.startsWith('botnode: events waited'));
}

const readies = (node) => node.messages.filter((m) => m.op === 'ready');

// These programs mostly sleep, so many run at once.
describe('the first event waits for', { concurrency: 8 }, () => {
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
    'a load after a sleep': `ready(async () => { await sleep(2000); load(); })`,
    'a loop over items, whose function sleeps': `ready(async () => {
      const restore = async () => { await db.query(1); await sleep(380); };
      for (const item of 'abcde') await restore(item);
      loaded();
    })`,
    'a loop that looks endless': `ready(() => {
      let running = true;
      (async () => {
        for (let page = 0; running; running = ++page < 3) { await db.query(50); await sleep(600); }
        loaded();
      })();
    })`,
    "a listener with a package's sleep": `ready(async () => {
      await require('./lib/node_modules/delay')(1500);
      await load();
    })`,
    'a query through a Unix socket': `ready(() => {
      const net = require('node:net');
      const answerLate = (socket) => socket.on('data', () => setTimeout(() => socket.write('row'), 1000));
      net.createServer(answerLate).listen('db.sock', () => net.connect('db.sock').on('data', loaded).write('query'));
    })`,
    'a listener that awaits a thread, beside an interval': `ready(async () => {
      setInterval(async () => { await null; }, 100);
      await once(new (require('node:worker_threads').Worker)('setTimeout(() => {}, 1500)', { eval: true }), 'exit');
      await load();
    })`,
    'a long load in a listener that has also set long timers': `ready(async () => {
      setInterval(() => {}, 60_000);
      loop(60_000);
      for (let i = 0; i < 7; i++) await db.query(1000);
      loaded();
    })`,
    'a request for members': `ready(() => {
      const guild = client.guilds.cache.first();
      guild.members.fetch({ time: 1500 }).catch(loaded);
    })`,
    'a load in fs/promises': `ready(() => {
      const { execFileSync, spawn } = require('node:child_process');
      execFileSync('mkfifo', ['slow']);
      spawn('sh', ['-c', 'sleep 1; echo > slow'], { stdio: 'ignore' });
      fs.promises.readFile('slow').then(loaded);
    })`,
    "TypeScript's awaiter": `ready(() => {
      awaiter(function* () { yield sleep(1); yield db.find(3500); loaded(); });
    })`,
    "a timer in TypeScript's awaiter": `ready(() => awaiter(function* () { setTimeout(load, 1000); }))`,
    'a cursor': `ready(async () => { for await (const _ of db.cursor()) loaded(); })`,
    'a query with a callback': `ready(() => { db.call(1500, loaded); })`,
    'a load among very many promises': `ready(() => {
      for (let i = 0; i < 30_000; i++) Promise.resolve();
      sleep(1000).then(loaded);
    })`,
    'a load after several sleeps': `ready(async () => { await sleep(900); await promises.setTimeout(900); load(); })`,
    'a load in a timer': `ready(() => { setTimeout(load, 1000); })`,
    '150 requests': `ready(async () => { for (let i = 0; i < 150; i++) await client.rest.get('/a'); loaded(); })`,
    '150 short sleeps': `ready(async () => { for (let i = 0; i < 150; i++) await sleep(10); loaded(); })`,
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
      const node = await run(t, code);
      assert.equal(await stateAtFirstEvent(node), 'loaded');
    });
  }

  test('a load from before discord.js', async (t) => {
    const node = await run(t, '', BOUND, 'load(4000);');
    assert.equal(await stateAtFirstEvent(node), 'loaded');
  });
});

/** The programs that load nothing, by the most seconds that the first event may wait for them. */
const NOT_LOADING = {
  0: {
    'a timer for a line of the log': `ready(() => { setTimeout(console.log, 20_000, 'still here'); })`,
    'an abort timer that is left behind': `ready(async () => {
      const controller = new AbortController();
      setTimeout(() => controller.abort(), 15_000);
      await db.query(1);
    })`,
    'a loop of two minutes': `ready(async () => { await loop(120_000); })`,
    'a slow recursive timer': `ready(function tick() { setTimeout(() => tick(), 120_000); })`,
    'a sleep past the bound': `ready(async () => { await sleep(3_600_000); })`,
    'time limits that have lost their races': `ready(async () => {
      await Promise.race([db.query(1), sleep(120_000)]);
      await Promise.race([db.query(1), new Promise((_, reject) => setTimeout(() => reject(new Error()), 120_000))]);
    })`,
    'the many losers of a race': `ready(async () => {
      await Promise.race([sleep(1), ...Array.from({ length: 3000 }, () => new Promise((resolve) => resolve))]);
    })`,
    'events.on': `ready(async () => { for await (const _ of require('node:events').on(client, 'guildCreate')); })`,
    "MongoDB's monitor": `ready(() => {
      setImmediate(function monitor() { db.tell(Buffer.from('maxAwaitTimeMS')); db.later(1000, monitor); });
    })`,
    "a queue's read from Redis": `ready(() => { db.block('bzpopmin jobs 5'); })`,
    "a stream's read from Redis": `db.block('XREADGROUP GROUP a b BLOCK 0 STREAMS jobs >')`,
    "a loop in a package's listener": `ready(db.listener(() => loop(60_000)))`,
    'an interval': `ready(async () => { await db.query(1); setInterval(() => db.query(50).then(() => {}), 40); })`,
    'an awaited interval': `ready(async () => { for await (const _ of promises.setInterval(100)) await db.query(1); })`,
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
  },
  // Pauses count for two seconds in all.
  4: {
    'a loop of a fifth of a second': `ready(() => loop(200))`,
    'a loop with promisify': `ready(() => loop(200, require('node:util').promisify(setTimeout)))`,
    "a fast loop with a package's sleep": `ready(() => loop(200, require('./lib/node_modules/delay')))`,
    "a loop in TypeScript's awaiter": `ready(() => awaiter(function* () { while (true) yield sleep(200); }))`,
    'a loop with timers/promises': `ready(() => loop(500, promises.setTimeout))`,
    'loops with async sleeps, which leave no silence': `ready(async () => {
      for (let i = 0; i < 5; i++) {
        loop(500, async (ms) => { await sleep(ms); });
        await sleep(100);
      }
    })`,
    'a loop from before the login': `loop(1000)`,
    'a recursive timer': `ready(function tick() { db.query(1).then(() => setTimeout(tick, 500)); })`,
    'cron': `ready(() => require('./lib/node_modules/cron')(() => load(1)))`,
  },
  // What may never end counts for five seconds.
  7: {
    "a loop with a package's sleep": `ready(() => loop(120_000, require('./lib/node_modules/delay')))`,
    'a subscription': `ready(async () => { for await (const _ of db.watch()); })`,
    'a promise that nothing can settle': `ready(async () => { await new Promise(() => {}); })`,
    'a connection that never answers': `ready(() => { db.tell('a line for the log'); })`,
  },
};

describe("the first event doesn't wait long for", { concurrency: 4 }, () => {
  for (const [limit, programs] of Object.entries(NOT_LOADING)) {
    for (const [name, code] of Object.entries(programs)) {
      test(name, async (t) => {
        const log = await logOfWait(await run(t, code));
        const seconds = Number(log?.match(/waited (\S+) s/)[1] ?? 0); // less than a second isn't logged
        assert.ok(seconds <= Number(limit), log);
      });
    }
  }
});

test('a wait for a rate limit is no pause', async (t) => {
  const node = await run(t, `ready(() => {
    (async () => {
      Object.assign(client.rest, { globalRemaining: 0, globalReset: Date.now() + 2500 });
      await client.rest.get('/a');
      await load();
    })();
  })`);
  assert.equal(await stateAtFirstEvent(node), 'loaded');
});

test('the log says what the first event has waited for', async (t) => {
  const node = await run(t, 'ready(async () => { await db.query(1); await sleep(1000); await load(1000); })');
  const log = await logOfWait(node);
  assert.match(log, /a timer in bot.js \(\S+ s\)/);
  assert.match(log, /answers from port \d+ \(\S+ s\)/);
});

test('a program that loads nothing is never busy, and is watched no longer', async (t) => {
  const node = await run(t, `
    ready(async () => { console.log('hello'); client.user.setActivity('a game'); setInterval(() => {}, 1000); });
    client.on('messageCreate', () => console.log('write is', require('node:net').Socket.prototype.write.name));
  `);
  await stateAtFirstEvent(node);
  assert.deepEqual(readies(node), [{ op: 'ready', shards: [0], busy: false }]);
  assert.notEqual(await node.until(() => node.lines.find((l) => l.startsWith('write is'))), 'write is watchedWrite');
});

test('what is known of its promises is freed when a program has loaded', async (t) => {
  const node = await run(t, `
    require('node:v8').setFlagsFromString('--expose-gc');
    const collect = require('node:vm').runInNewContext('gc');
    const megabytes = () => { collect(); return process.memoryUsage().heapUsed / 1e6; };
    const before = megabytes();
    ready(() => {
      for (let i = 0; i < 200_000; i++) client.kept = Promise.resolve();
    });
    client.on('messageCreate', () => console.log('grown', megabytes() - before));
  `);
  await stateAtFirstEvent(node);
  const grown = Number((await node.until(() => node.lines.find((l) => l.startsWith('grown')))).split(' ')[1]);
  assert.ok(grown < 15, `the heap has grown by ${grown} MB`);
});

test('work that no listener awaits counts for five seconds', async (t) => {
  const node = await run(t, 'ready(() => { (async () => { for (;;) await db.query(1000); })(); })');
  assert.match(await logOfWait(node), /waited [4-6]\.\d s .* hasn't finished, and the limit of 5 s/);
});

describe('the log says whether sleeps have ended the wait', { concurrency: 4 }, () => {
  for (const [name, code] of Object.entries({
    'in a listener': 'ready(() => loop(400))',
    'in work that no listener awaits': 'ready(() => { loop(100); })',
    "with a package's sleep": `ready(() => loop(200, require('./lib/node_modules/delay')))`,
    'with one long sleep': 'ready(async () => { await db.query(1500); await sleep(60_000); await load(); })',
  })) {
    test(name, async (t) => {
      assert.match(await logOfWait(await run(t, code)), /may not have finished, since the limit of 2 s/);
    });
  }

  test('and a reminder or an interval has not', async (t) => {
    const node = await run(t, `ready(async () => {
      setInterval(() => sleep(10), 100);
      await sleep(1500);
      setTimeout(console.log, 60_000);
    })`);
    assert.doesNotMatch(await logOfWait(node), /has ended the wait/);
  });

  test('nor has the reminder of a listener that returns just before the add-on looks', async (t) => {
    // The blocked event loop makes the add-on's timer and the sleep end in the same turn, in that order.
    const node = await run(t, `ready(async () => {
      setTimeout(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200), 1400);
      await sleep(1500);
      setTimeout(console.log, 60_000);
    })`);
    assert.doesNotMatch(await logOfWait(node), /has ended the wait/);
  });
});

test('the bound ends a load that never does', async (t) => {
  const node = await run(t, 'ready(() => load(600_000))', { load_timeout_ms: 1500 });
  assert.match(await logOfWait(node), /the setting worker_load_timeout has ended the wait$/);
  assert.deepEqual(readies(node).map((m) => m.busy), [true, false]);
});

test('an event that runs meanwhile does not end the load', async (t) => {
  const node = await run(t, 'ready(() => load(600_000))', { load_timeout_ms: 1500 });
  await node.until(() => readies(node).length > 0);
  node.event('run', 2, 'MESSAGE_CREATE', message(2, ''));
  assert.match(await logOfWait(node), /the setting worker_load_timeout has ended the wait$/);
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

describe('a ready listener is called that the program adds after its login, and after', () => {
  for (const [name, wait] of Object.entries({ 'a pause': 'sleep(500)', 'a query': 'db.query(500)' })) {
    test(name, async (t) => {
      assert.equal(await stateAtFirstEvent(await run(t, `${wait}.then(() => ready(loaded))`)), 'loaded');
    });
  }
});
