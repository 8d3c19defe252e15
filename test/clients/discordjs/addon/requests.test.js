import assert from 'node:assert/strict';
import { test } from 'node:test';
import { APPLICATION, FakeNode, KEY, USER } from './node.js';

// A dispatcher stands for Discord. No name is resolved, so that nothing leaves this machine if it is passed by.
const START = `
  import { Client, REST } from 'discord.js';
  import { REST as ModuleREST } from '@discordjs/rest';
  import dns from 'node:dns';
  import { once } from 'node:events';
  import undici from 'undici';
  dns.lookup = (host) => { throw new Error('a connection to ' + host); };
  const discord = new undici.MockAgent();
  discord.disableNetConnect();
  discord.enableNetConnect((host) => host.startsWith('127.0.0.1:'));
  discord.get('https://discord.com').intercept({ path: () => true, method: () => true }).reply(({ path }) => {
    console.log('discord', path);
    return { statusCode: 200, data: '' };
  }).persist();
  undici.setGlobalDispatcher(discord);
  const client = new Client({ intents: 1, rest: { agent: discord } });
  await Promise.all([once(client, 'ready'), client.login()]);
`;

test(`the bot's requests go to the node with the key, and others don't`, async (t) => {
  const node = await FakeNode.run(t, { 'bot.mjs': `${START}
    await client.rest.post('/webhooks/${USER.id}/foreign', { auth: false });
    await new REST({ authPrefix: 'Bearer', agent: discord }).setToken('of a user').get('/users/@me');
    await new ModuleREST({ agent: discord }).post('/oauth2/token', { auth: false });
    console.log('sent');
    await client.rest.post('/webhooks/${APPLICATION}/own', { auth: false });
    await client.rest.post('/interactions/${USER.id}/token/callback', { auth: false });
    await new REST({ api: 'http://127.0.0.1:1/api' }).get('/without/token');
    await new ModuleREST().setToken('real').get('/module');
    await fetch('https://discord.com/api/v10/fetch', { headers: new Headers({ Authorization: 'Bot real' }) });
  ` });
  await node.printed('sent');
  const foreign = [`/webhooks/${USER.id}/foreign`, '/users/@me', '/oauth2/token'];
  assert.deepEqual(node.lines.slice(0, -1), foreign.map((path) => `discord /api/v10${path}`));
  const own = [`/webhooks/${APPLICATION}/own`, `/interactions/${USER.id}/token/callback`, '/without/token', '/module'];
  for (const [n, path] of [...own, '/fetch'].entries()) {
    const { url, authorization, answer } = await node.request(n);
    assert.deepEqual([url, authorization], [`/api/v10${path}`, `Bot ${KEY}`]);
    answer();
  }
  assert.equal(node.identifies[0].token, KEY);
});

test('only a nonce that the library has made up is marked', async (t) => {
  const node = await FakeNode.run(t, { 'bot.mjs': `${START}
    const { MessagePayload } = await import('discord.js');
    client.options.enforceNonce = true;
    const nonceOf = (options) => MessagePayload.create({ client }, options).resolveBody().resolveBody().body.nonce;
    console.log(/^bn-_[0-9]{1,21}$/.test(nonceOf('text')), nonceOf({ content: 'text', nonce: '1454800000000004096' }));
  ` });
  await node.printed('true 1454800000000004096');
});

test('the library gives no request up, and repeats a failed one as often as the program has set', async (t) => {
  const node = await FakeNode.run(t, { 'bot.mjs': `${START}
    const impatient = { timeout: 1, retries: 1, globalRequestsPerSecond: 1, rejectOnRateLimit: () => true };
    const rest = new REST(impatient);
    const results = [rest.post('/a'), rest.post('/b'), new ModuleREST(impatient).setToken('real').post('/c')];
    setTimeout(() => console.log('the timeouts are over'), 100);
    console.log((await Promise.allSettled(results)).map((result) => result.reason?.status ?? result.status).join());
  ` });
  await node.printed('the timeouts are over');
  await node.request(2);
  for (const request of node.requests) request.answer(request.url.endsWith('/a') ? 502 : 200);
  const repeat = await node.request(3);
  assert.equal(repeat.url, '/api/v10/a');
  assert.equal(repeat.timeout, '1ms');
  repeat.answer(502);
  await node.printed('502,fulfilled,fulfilled');
  assert.equal(node.requests.length, 4);
});

test(`a file is sent by an undici that takes only its own FormData, as that of discord.js 15`, async (t) => {
  const node = await FakeNode.run(t, { 'bot.mjs': `${START}
    const { dispatch } = undici.Agent.prototype;
    undici.Agent.prototype.dispatch = function (request, handler) {
      if (request.body instanceof FormData) throw new Error('the form of another undici');
      return dispatch.call(this, request, handler);
    };
    const body = new FormData();
    body.append('files[0]', new Blob(['of the file']), 'a.txt');
    body.append('payload_json', '{}');
    await client.rest.post('/upload', { body, passThroughBody: true });
  ` });
  assert.match((await node.request(0)).body, /filename="a.txt"[^]*of the file[^]*name="payload_json"/);
});

test('files, rate limits, long answers and an abort work as ever', async (t) => {
  const node = await FakeNode.run(t, { 'bot.mjs': `${START}
    const query = new URLSearchParams({ wait: true });
    const answer = await client.rest.post('/é', { query, files: [{ name: 'a.txt', data: 'of the file' }] });
    console.log(answer.length);
    const aborter = new AbortController();
    process.stdin.once('data', () => aborter.abort());
    await client.rest.get('/slow', { signal: aborter.signal }).catch((error) => console.log(error.name));
  ` });
  (await node.request(0)).answer(429, {}, { 'Retry-After': '0.01' });
  const { url, body, answer } = await node.request(1);
  assert.equal(url, '/api/v10/%C3%A9?wait=true');
  assert.match(body, /filename="a.txt"[^]*of the file/);
  answer(200, 'é'.repeat(200_000));
  await node.request(2);
  node.program.stdin.write('\n');
  await node.printed('AbortError');
  assert.deepEqual(node.lines, ['200000', 'AbortError']);
});
