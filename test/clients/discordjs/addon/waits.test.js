import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CHANNEL, CLIENT, FakeNode, GUILD, USER, message } from './node.js';

/** Runs a program that evaluates the messages that begin with "!". say sends the next message. */
async function run(t, code = '') {
  const node = await FakeNode.run(t, { 'bot.js': `${CLIENT}
    const { log } = console;
    function standing(m) {
      return m.content[0] === '!' ? eval(m.content.slice(1)) : log('standing');
    }
    client.on('messageCreate', standing);
    ${code}
  ` });
  await node.received('ready');
  let n = 0;
  const say = (mode, content) => {
    node.event(mode, ++n, 'MESSAGE_CREATE', message(n, content));
    return node.sync();
  };
  return { node, say };
}

test('a fed event reaches the cache and what waits, but no standing listener', async (t) => {
  const { node, say } = await run(t, `
    client.on('error', (error) => log(error.message));
    client.once('ready', () => client.channels.cache.first().createMessageCollector()
      .on('collect', (m) => m.content[0] === '!' || log('standing collector')));
  `);
  await say('run', `!m.awaitReactions({ max: 1 }).then((all) => log(all.firstKey(), m.channel.lastMessage.content))`);
  await say('run', `!
    client.ws.once('MESSAGE_CREATE', (data) => log('raw', data.content));
    client.on('messageCreate', async function own() { client.off('messageCreate', own); throw new Error('own'); });
    const ask = () => m.channel.awaitMessages({ max: 1 }).then((all) => log('answer', all.first().content));
    ask().then(ask);
  `);
  node.order('linger');
  await node.open(2, 0);
  await say('mute', 'muted');
  await say('feed', 'a');
  await say('feed', 'b');
  await node.open(1, 0);
  const where = { guild_id: GUILD, channel_id: CHANNEL, message_id: message(1).id };
  node.event('feed', 0, 'MESSAGE_REACTION_ADD', { ...where, user_id: USER.id, emoji: { name: 'x' } });
  await node.open(0, 0);
  await node.printed('x b');
  await node.finished(1);
  assert.deepEqual(node.lines.sort(), ['answer a', 'answer b', 'own', 'raw a', 'x b']);
  assert.deepEqual(node.done.filter((position) => position < 1000), [2, 1]);
});

test('what is open is reported before its event is done, and includes the work of a fed collector', async (t) => {
  const { node, say } = await run(t, `
    function remind() {
      const timer = setTimeout(() => {}, 600_000);
      process.stdin.on('data', () => clearTimeout(timer));
    }
  `);
  node.order('linger');
  await node.open(0, 0);
  await say('run', `!m.channel.createMessageCollector({ max: 1, time: 600_000 }).on('collect', async () => {
    await m.reply('noted');
    remind();
  })`);
  const done = node.messages.findIndex((m) => m.events?.includes(1));
  assert.deepEqual(node.messages[done - 1], { op: 'open', waits: 1, timers: 0 });
  await say('feed', 'a');
  const request = await node.request(0);
  assert.equal(request.event, undefined);
  await node.open(1, 0);
  request.answer();
  await node.open(0, 1);
  node.program.stdin.write('\n');
  await node.open(0, 0);
});

for (const reload of [
  `client.off('messageCreate', standing).on('messageCreate', standing)`,
  `client.removeAllListeners().on('messageCreate', () => log('new')).on('raw', (p) => p.d.content && log('raw'))`,
  `client.on('messageCreate', () => log('new')).off('messageCreate', standing).once('ready', () => log('ready'))`,
  `load('messageCreate', () => log('plugin'))`,
]) {
  test(`the listeners of a reload aren't fed: ${reload}`, async (t) => {
    const { node, say } = await run(t, `
      const load = (name, execute) => client.on(name, (...args) => execute(...args));
      load('guildCreate', () => {});
    `);
    await say('run', `!${reload}; m.channel.awaitMessages({ max: 1 }).then(() => log('collected'))`);
    node.order('linger');
    await node.open(1, 0);
    await say('feed', 'a');
    await node.printed('collected');
    assert.deepEqual(node.lines, ['collected']);
    await node.open(0, 0);
  });
}
