import assert from 'node:assert/strict';
import { test } from 'node:test';
import { APPLICATION, CHANNEL, CLIENT, FakeNode, GUILD, USER, message } from './node.js';

/** Runs a program that evaluates the messages that begin with "!". `model` is a promise that "!answer()" resolves. */
async function run(t, code = '') {
  const node = await FakeNode.run(t, {
    'bot.js': `${CLIENT}
      const { once } = require('node:events');
      const { setTimeout: sleep } = require('node:timers/promises');
      const { promise: model, resolve: answer } = Promise.withResolvers();
      const filter = (m) => m.content === 'yes';
      client.on('messageCreate', (m) => m.content[0] === '!' && eval('(async () => {' + m.content.slice(1) + '})()'));
      ${code}
    `,
    'node_cache/node_modules/cache.js': 'exports.expire = () => setTimeout(() => {}, 9000);',
  });
  await node.loaded();
  let n = 0;
  return {
    node,
    async say(content) {
      node.event('run', ++n, 'MESSAGE_CREATE', message(n, content));
      await node.sync();
    },
    uses: () => node.messages.filter((m) => m.op === 'used').length,
    works: () => node.messages.findLast((m) => m.op === 'final' && m.event === 1).works,
    /** Returns the next report of the timers. */
    async dueIn() {
      const from = node.messages.length;
      return (await node.until(() => node.messages.slice(from).find((m) => m.op === 'timers'))).due_in_ms;
    },
  };
}

const COLLECTOR = 'const collector = m.channel.createMessageCollector({ filter });';

for (const [name, { end, uses }] of Object.entries({
  'that ends with its listener is no menu': { end: 'collector.stop()', uses: 0 },
  'that outlasts its listener is a menu from then on': { end: '', uses: 1 },
})) {
  test(`a collector ${name}`, async (t) => {
    const bot = await run(t);
    await bot.say(`!${COLLECTOR} collector.on('collect', () => {}); await model; ${end}`);
    assert.deepEqual([bot.uses(), bot.works()], [0, true]);
    await bot.say('!answer()');
    await bot.node.finished(1);
    assert.equal(bot.uses(), uses);
  });
}

test("a click on a working listener's collector is a use", async (t) => {
  const bot = await run(t);
  await bot.say(`!${COLLECTOR} await model`);
  await bot.say('yes');
  assert.deepEqual([bot.uses(), bot.works()], [1, true]);
});

for (const wait of [
  'await m.channel.awaitMessages({ filter, max: 1 })',
  `${COLLECTOR} await collector.next; collector.stop()`,
  `${COLLECTOR} await once(collector, 'collect'); collector.stop()`,
  `${COLLECTOR} for await (const _ of collector) collector.stop()`,
]) {
  test(`a listener waits for its user until it has the answer: ${wait}`, async (t) => {
    const bot = await run(t);
    await bot.say(`!${wait}; await model`);
    assert.deepEqual([bot.uses(), bot.works()], [1, false]);
    await bot.say('yes');
    assert.equal(bot.works(), true);
  });
}

test('a listener waits for a click', async (t) => {
  const bot = await run(t);
  await bot.say('!await m.awaitMessageComponent()');
  assert.deepEqual([bot.uses(), bot.works()], [1, false]);
});

test('a wait in an autocompletion is no use', async (t) => {
  const bot = await run(t, `client.on('interactionCreate', () => once(client, 'interactionCreate'));`);
  for (const position of [1, 2]) {
    bot.node.event('run', position, 'INTERACTION_CREATE', {
      id: `${position}`, type: 4, application_id: APPLICATION, token: 't', guild_id: GUILD, channel: { id: CHANNEL },
      user: USER, data: { id: '1', name: 'search', type: 1 }, entitlements: [], authorizing_integration_owners: {},
    });
  }
  await bot.node.finished(1);
  assert.deepEqual([bot.uses(), bot.works()], [0, false]);
});

test('a timer is reported until the work of its callback has ended', async (t) => {
  const bot = await run(t, `
    const { promise: fired, resolve: fire } = Promise.withResolvers();
    const closeTicket = () => setTimeout(async () => { fire(); await model; }, 1);
  `);
  await bot.say('!closeTicket(); await fired');
  await bot.node.finished(1);
  bot.node.order('drain');
  assert.equal(await bot.dueIn(), 1);
  await bot.say('!answer()');
  assert.equal(await bot.dueIn(), 0);
});

test('a draining process reports the short timers that finished events have left', async (t) => {
  const bot = await run(t, `
    const cache = require('./node_cache/node_modules/cache.js');
    const later = (ms, set = setTimeout) => set(() => {}, ms); // the code of an eval isn't the program's
    const pause = (ms) => sleep(ms);
    let timer = later(9000);
  `);
  await bot.say('!later(600_000); later(9000, setInterval); cache.expire()');
  await bot.say('!later(9000); await model');
  bot.node.order('drain');
  assert.equal(await bot.dueIn(), 0);
  await bot.say('!timer = later(10_000)');
  const dueIn = await bot.dueIn();
  assert.ok(dueIn > 0 && dueIn <= 10_000, `${dueIn}`);
  await bot.say('!clearTimeout(timer)');
  assert.equal(await bot.dueIn(), 0);
  await bot.say('!pause(10_000)');
  assert.ok(await bot.dueIn() > 0);
});
