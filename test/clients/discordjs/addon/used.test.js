import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CLIENT, FakeNode, message } from './node.js';

/**
 * Runs a program that evaluates the messages that begin with "!". `say` sends the next message, and returns how many
 * `used` it has caused. The program's clock is moved on before each, unless it is to come at once.
 */
async function run(t, code = '') {
  const node = await FakeNode.run(t, { 'bot.js': `${CLIENT}
    const yes = (m) => m.content === 'yes';
    let now = 0;
    client.ws.on('TICK', () => {
      now += 1000;
      performance.now = () => now;
    });
    client.on('messageCreate', (m) => void (m.content[0] === '!' && eval(m.content.slice(1))));
    ${code}
  ` });
  node.answerAfterMs = 0;
  await node.loaded();
  const used = () => node.messages.filter((m) => m.op === 'used').length;
  let n = 0;
  return async (content, { mode = 'run', atOnce = false } = {}) => {
    const before = used();
    if (!atOnce) node.dispatch('TICK', {});
    node.event(mode, ++n, 'MESSAGE_CREATE', message(n, content));
    await node.sync();
    return used() - before;
  };
}

for (const [name, wait] of Object.entries({
  'a collector': 'm.channel.createMessageCollector({ filter: yes })',
  'awaitMessages': 'm.channel.awaitMessages({ filter: yes, max: 1 })',
  'a finished event': 'setImmediate(() => m.channel.awaitMessages({ filter: yes, max: 1 }))',
  'a listener that removes itself': `client.on('messageCreate', function own(a) {
    if (yes(a)) client.off('messageCreate', own);
  })`,
  'a listener that replies': `client.on('messageCreate', (a) => yes(a) && client.rest.post('/a'))`,
})) {
  test(`the wait of ${name} is used when it begins and when it is answered`, async (t) => {
    const say = await run(t);
    const begun = await say(`!${wait}`) + await say('no', { atOnce: true });
    assert.equal(begun, 1);
    assert.equal(await say('no'), 0);
    assert.equal(await say('yes'), 1);
  });
}

test('a use is reported once a second, also that of a fed event', async (t) => {
  const say = await run(t);
  assert.equal(await say('!m.channel.createMessageCollector()'), 1);
  assert.equal(await say('a', { atOnce: true }), 0);
  assert.equal(await say('b', { mode: 'feed' }), 1);
});

test("a collector of the program's start and a plain command are no use", async (t) => {
  const say = await run(t, `client.once('ready', () => client.channels.cache.first().createMessageCollector());`);
  assert.equal(await say(`!client.rest.post('/a')`), 0);
});
