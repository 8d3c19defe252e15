import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CLIENT, FakeNode, KEY, message } from './node.js';

const tokenOf = (id) => `${Buffer.from(id).toString('base64url')}.abcdef.${'x'.repeat(38)}`;
const OTHER = tokenOf('300000000000000001');
const THIRD = tokenOf('300000000000000002');

/** Returns a program whose connections by TLS all end at a server of its own, which prints what Discord would get. */
function program(body) {
  return `
    const https = require('node:https');
    const { once } = require('node:events');
    const API = 'https://discord.com/api/v10';
    const headers = { Authorization: 'Bot ${KEY}' };
    const answered = async (request) => (await once(request, 'response'))[0].resume();
    const print = (error) => console.log(error.message);
    const discord = require('node:http').createServer(({ url, headers }, response) => {
      console.log(url.replace('/api/v10', ''), headers.authorization || 'nobody');
      response.writeHead(url.endsWith('/401') ? 401 : 200, { 'Content-Type': 'application/json' }).end('{"code":0}');
    });
    require('node:tls').connect = () => {
      const socket = require('node:net').connect(discord.address().port, '127.0.0.1');
      return socket.on('connect', () => socket.emit('secureConnect'));
    };
    discord.listen(0, '127.0.0.1', async () => {
      ${body}
      console.log('end');
    });
  `;
}

/** Answers the next requests, which must have the key, and returns their bodies. */
async function serve(node, ...routes) {
  for (const [n, route] of routes.entries()) {
    const { url, authorization, answer } = await node.request(n);
    assert.deepEqual([url, authorization], [`/api/v10${route}`, `Bot ${KEY}`]);
    answer();
  }
  await node.printed('end');
  return node.requests.map(({ body }) => body);
}

test('HTTP clients reach the node without the library, and Discord never gets the key', async (t) => {
  const node = await FakeNode.run(t, { 'script.js': program(`
    await answered(https.get(API + '/get?a=1', { headers, agent: new https.Agent() }));
    const options = { hostname: 'discord.com', port: 443, path: '/api/v10/options', method: 'POST', headers };
    await answered(https.request(options).end('a'));
    const late = https.request(new URL(API + '/late'), { method: 'POST' });
    await new Promise(setImmediate);
    await answered(late.setHeader('authorization', 'Bot a placeholder').end('b'));
    const proxy = { host: '127.0.0.1', port: discord.address().port };
    await answered(require('node:http').get({ ...proxy, path: API + '/proxied', headers }));
    await fetch(new Request(API + '/request', { method: 'POST', headers, body: 'c' }));
    await fetch(API + '/bare', { headers: { authorization: '${KEY}' } });

    await answered(https.request(API + '/webhooks/1/foreign', { method: 'POST' }).end('d'));
    await answered(https.request(API + '/user').setHeader('Authorization', 'Bearer x').end());
    await answered(https.get('https://cdn.discordapp.com/a.png', { headers }));
    await fetch('https://cdn.discordapp.com/b.png', { headers });
    const { Pool } = require('undici');
    await new Pool('https://discord.com').request({ method: 'GET', path: '/api/v10/pool', headers });
  `) });
  const bodies = await serve(node, '/get?a=1', '/options', '/late', '/proxied', '/request', '/bare');
  assert.deepEqual(bodies, ['', 'a', 'b', '', 'c', '']);
  assert.deepEqual(node.lines.filter((line) => line.startsWith('/')),
    ['/webhooks/1/foreign nobody', '/user Bearer x', '/a.png nobody', '/b.png nobody', '/pool nobody']);
  await node.until(() => node.lines.some((line) => line.includes("can't be redirected")));
});

test('a request through node:https names its event, and keeps it open', async (t) => {
  const node = await FakeNode.run(t, { 'bot.js': program(`${CLIENT}
    client.on('messageCreate', () => https.get(API + '/a', { headers }));
  `) });
  await node.received('ready');
  node.event('run', 1, 'MESSAGE_CREATE', message(1, ''));
  const { event, answer } = await node.request(0);
  await node.sync();
  assert.deepEqual([event, node.done.includes(1)], ['1', false]);
  answer();
  await node.finished(1);
});

test('other bots and users go to Discord as themselves, and a second bot may not log in', async (t) => {
  const node = await FakeNode.run(t, { 'bot.js': program(`
    const { Client, REST } = require('discord.js');
    const rest = new REST().setToken('first');
    await Promise.all([rest.get('/queued', { authPrefix: 'Bearer' }), rest.get('/own')]);
    await rest.setToken('second').get('/user', { authPrefix: 'Bearer' });
    await rest.setToken('${OTHER}').get('/401').catch(() => {});
    await rest.get('/other');
    await rest.setToken('${KEY.replace('client', 'secret')}').get('/real');
    await new Client({ intents: 1 }).login('${OTHER}').catch(print);
  `) });
  await serve(node, '/own', '/real');
  assert.deepEqual(node.lines.slice(0, 4),
    ['/queued Bearer first', '/user Bearer second', `/401 Bot ${OTHER}`, `/other Bot ${OTHER}`]);
  assert.match(node.lines[4], /logs in with a token of bot 300000000000000001: /);
  assert.deepEqual(node.identifies, []);
});

test('a request with a token of its own is judged by that', async (t) => {
  const node = await FakeNode.run(t, { 'bot.js': program(`
    require(require.resolve('discord.js').replace('src/index.js', 'package.json')).version = '15.0.0';
    const { REST, RequestManager } = require('discord.js');
    const { prototype } = RequestManager ?? REST;
    const queue = prototype.queueRequest;
    prototype.queueRequest = function ({ auth, ...request }) { // as version 15 does
      const own = auth && { auth: false, headers: { Authorization: (auth.prefix ?? 'Bot') + ' ' + auth.token } };
      return queue.call(this, { ...request, ...own });
    };
    const rest = new REST();
    await rest.get('/own');
    await rest.get('/user', { auth: { token: 'x', prefix: 'Bearer' } });
    await rest.get('/other', { auth: { token: '${OTHER}' } });
  `) });
  await serve(node, '/own');
  assert.deepEqual(node.lines, ['/user Bearer x', `/other Bot ${OTHER}`, 'end']);
});

test(`a simulator plays the author's bot, and no bot's token leaves it`, async (t) => {
  const node = await FakeNode.run(t, {
    'dev.js': `require('node:child_process').fork('bot.js', { env: { ...process.env, BOTNODE_WORKER_SIMULATED: 1 } });`,
    'bot.js': program(`
      const { Client, REST } = require('discord.js');
      await new REST().setToken('${OTHER}').put('/commands');
      await new Client({ intents: 1 }).login('${OTHER}');
      await fetch('https://cdn.discordapp.com/a.png', { headers: { Authorization: 'Bot ${OTHER}' } });
      await new REST().setToken('${THIRD}').get('/third').catch(print);
      await new Client({ intents: 1 }).login('${THIRD}').catch(print);
    `),
  });
  await serve(node, '/commands');
  assert.match(node.lines.join('\n'), /^\/a.png nobody\n.*sends no request.*\n.*logs in with a token.*\nend$/);
  assert.deepEqual(node.identifies.map((d) => d.token), [KEY]);
});

test('a launcher that replaces NODE_OPTIONS keeps the add-on', async (t) => {
  const node = await FakeNode.run(t, {
    'launcher.js': `
      const { spawn, spawnSync } = require('node:child_process');
      const env = { ...process.env, NODE_OPTIONS: '--title=own', NODE: process.execPath };
      const options = { env, stdio: 'inherit' };
      spawnSync(process.execPath, ['child.js'], options);
      const script = '"$NODE" child.js; echo NODE_OPTIONS=text';
      spawn('true && A=b NODE_OPTIONS="--title=shell" "$NODE" child.js; ' + script, { ...options, shell: true });
    `,
    'child.js': `console.log(process.title, Object.keys(require.cache).some((file) => file.endsWith('addon.cjs')));`,
  });
  await node.ended;
  assert.deepEqual(node.lines, ['own true', 'shell true', 'own true', 'NODE_OPTIONS=text']);
});

test('a bundled library ends before it reaches Discord, with cause and cure', async (t) => {
  const node = await FakeNode.run(t, { 'bot.js': program(`
    const { prototype } = require('node:module');
    prototype.load = function (file) { // the add-on sees no module, as in a bundle
      Object.assign(this, { filename: file, paths: this.constructor._nodeModulePaths(file) });
      require.extensions[file.endsWith('.json') ? '.json' : '.js'](this, file);
      this.loaded = true;
    };
    await new (require('discord.js').Client)({ intents: 1 }).login('${KEY}');
  `) });
  assert.deepEqual(await node.ended, [1, null]);
  assert.match(node.lines.join('\n'), /^botnode: .* in a bundle .*--packages=external$/);
});

test('a lesser name that the library lacks draws a warning', async (t) => {
  const node = await FakeNode.run(t, { 'bot.js': `
    const entry = require.resolve('discord.js');
    require(entry.replace('index.js', 'client/Client.js')); // the library's modules load in this order alone
    delete require(entry.replace('index.js', 'structures/Base.js')).prototype._patch;
    ${CLIENT}
  ` });
  await node.until(() => node.lines.length > 0);
  assert.match(node.lines[0], /^botnode: discord.js \S+ lacks Base._patch, so .*$/);
  assert.match((await node.received('hello')).limits.join(), /^Base._patch, so /);
});

test("the node is told of an ES module of discord.js that the add-on hasn't found", async (t) => {
  const node = await FakeNode.run(t, {
    'bot.mjs': `
      import { login } from './discord.js/src/index.js';
      await login();
    `,
    'discord.js/package.json': '{"type": "module"}',
    'discord.js/src/index.js': `
      import { REST } from '@discordjs/rest';
      const rest = new REST({ userAgentAppendix: 'discord.js/15.0.0 Node.js/26' }).setToken('${KEY}');
      export const login = () => rest.get('/gateway/bot');
    `,
  });
  const { library, lacks } = await node.received('hello');
  assert.deepEqual([library, lacks], ['discord.js 15.0.0', 'separate files']);
});

test('with narrow permissions, the flag that the error names lets the bot run', async (t) => {
  const launch = (flags) => FakeNode.run(t, {
    'launcher.js': `
      const folders = [process.cwd(), require('node:fs').realpathSync('node_modules')];
      const rights = ['--permission', '--allow-net', ...folders.map((folder) => '--allow-fs-read=' + folder)];
      const args = [...rights, ...${JSON.stringify(flags)}, 'bot.js'];
      require('node:child_process').spawn(process.execPath, args, { stdio: 'inherit' });
    `,
    'bot.js': `${CLIENT} client.on('messageCreate', (m) => m.reply('an answer'));`,
  });
  const refused = await launch([]);
  await refused.ended;
  const node = await launch([/^Error: add (--allow-fs-read=.*) to the bot's/m.exec(refused.lines.join('\n'))[1]]);
  await node.loaded();
  node.event('run', 1, 'MESSAGE_CREATE', message(1, 'a question'));
  (await node.request(0)).answer();
  await node.finished(1);
});

test('a new major version is named when it logs in', async (t) => {
  const node = await FakeNode.run(t, { 'bot.js': `
    require(require.resolve('discord.js').replace('src/index.js', 'package.json')).version = '16.0.0';
    ${CLIENT}
  ` });
  assert.match(await node.until(() => node.lines[0]), /^botnode: discord.js 16.0.0 is untested/);
});

/** Returns the files of a program that has loaded another version of discord.js as `other`, as a dependency would. */
function withOtherLibrary(version, program) {
  return {
    'bot.js': `
      require('node:fs').cpSync('other.js', 'dependency/discord.js/src/index.js');
      const other = require('./dependency/discord.js/src/index.js');
      ${program}
    `,
    'other.js': `exports.version = '${version}'; exports.Client = class { async login() {} };`,
  };
}

for (const version of ['13.17.1', '14.0.3', '15.0.0']) {
  test(`a copy of discord.js ${version} that never logs in draws no warning`, async (t) => {
    const program = `${CLIENT} client.once('ready', () => console.error('ready'));`; // warnings go to the same stream
    const node = await FakeNode.run(t, withOtherLibrary(version, program));
    await node.printed('ready');
    assert.deepEqual(node.lines, ['ready']);
    assert.ok(!(await node.received('hello')).lacks);
  });
}

test('discord.js 13 is refused when it logs in', async (t) => {
  const program = 'new other.Client().login().catch((error) => console.log(error.message));';
  const node = await FakeNode.run(t, withOtherLibrary('13.17.1', program));
  await node.ended;
  assert.deepEqual(node.lines, ["botnode can't run discord.js 13.17.1: install discord.js 14"]);
});

test('the manager of discord-hybrid-sharding has a link, the key, and one pause', async (t) => {
  const node = await FakeNode.run(t, {
    'manager.js': `
      require('node:fs').cpSync('package.js', 'discord-hybrid-sharding/dist/index.js');
      const { ClusterManager } = require('./discord-hybrid-sharding/dist/index.js');
      new ClusterManager().spawn();
    `,
    'package.js': `exports.ClusterManager = class {
      queue = { queue: [], add: (cluster) => this.queue.queue.push(cluster) };
      spawn() {
        for (let i = 0; i < 3; i++) this.queue.add({ timeout: 7000 });
        console.log(this.token, ...this.queue.queue.map((cluster) => cluster.timeout));
      }
    };`,
  });
  await node.printed(`${KEY} 0 0 7000`);
  await node.received('hello');
});
