import assert from 'node:assert/strict';
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { describe, test } from 'node:test';
import { HELPERS, database } from './database.js';
import { CLIENT, FakeNode, message } from './node.js';

/** Runs a program that evaluates each message. */
async function run(t, code, welcome) {
  return FakeNode.run(t, {
    'bot.js': `${CLIENT} ${HELPERS} client.on('messageCreate', (m) => eval(m.content)); ${code}`,
    'a.json': '{}',
    'module.cjs': `import('node:fs').then(({ openSync }) => openSync('a.json', 'r+'));`,
    'lib/node_modules/enmap/index.js': '',
    'lib/node_modules/better-sqlite3/index.js': '',
    'lib/node_modules/@prisma/client/index.js': '',
    ...await database(t),
  }, welcome);
}

const findings = (node) => node.messages.filter((m) => m.op === 'finding').map((m) => `${m.kind} ${m.what}`);

describe('the finding of', { concurrency: 4 }, () => {
  for (const [code, finding] of [
    [`fs.promises.readFile('a.json'); fs.writeFileSync('b', ''); fs.renameSync('b', 'a.json')`, /\/a\.json$/],
    [`fs.existsSync('new.json') || fs.createWriteStream('new.json')`, /^state_file \/.*\/new\.json$/],
    [`try { require('./b.json'); } catch { fs.writeFileSync('b.json', '{}'); }`, /^state_file/],
    [`fs.existsSync('bans.txt'); fs.appendFileSync('bans.txt', '1'); fs.writeFileSync('a.json', '')`, /bans\.txt$/],
    [`fs.writeFileSync('b', ''); fs.symlinkSync('b', 'c'); fs.readFileSync('c'); fs.writeFileSync('b', '')`, /\/b$/],
    [`require('./module.cjs')`, /^state_file/],
    [`require('./lib/node_modules/enmap')`, /^cache enmap$/],
    [`require('./lib/node_modules/better-sqlite3')`, /^database better-sqlite3$/],
    [`require('./lib/node_modules/@prisma/client')`, /^database @prisma\/client$/],
    [`db.query(1); require('./lib/node_modules/better-sqlite3')`, /^database 127\.0\.0\.1:\d+$/],
    [`require('node:net').connect('./mysql.sock').on('error', () => {})`, /^database \.\/mysql\.sock$/],
  ]) {
    test(code, async (t) => {
      const node = await run(t, code, { standby: true });
      await node.received('ready');
      await node.received('finding');
      assert.equal(findings(node).length, 1);
      assert.match(findings(node)[0], finding);
    });
  }
});

test('reads, output, lock files, requests and the sockets of tools are no findings', async (t) => {
  const node = await run(t, `
    require('./a.json');
    fs.readFileSync('a.json');
    fs.writeFileSync('out.txt', '');
    fs.appendFileSync('out.txt', '');
    fs.existsSync('bot.lock') || fs.writeFileSync('bot.lock', '');
    require('node:net').connect('./tool.pipe').on('error', () => {});
    const lookup = (_host, _options, callback) => callback(new Error('not looked up'));
    require('node:net').connect({ host: 'api.invalid', port: 443, lookup }).on('error', () => {});
  `);
  await node.loaded();
  assert.deepEqual(findings(node), []);
});

test('each state file outside of the folder is reported once, by its real path', async (t) => {
  const outside = realpathSync(mkdtempSync('/var/tmp/outside-'));
  t.after(() => rmSync(outside, { recursive: true }));
  const node = await run(t, `
    fs.writeFileSync('a.json', '{}');
    fs.symlinkSync(process.cwd(), '${outside}/back');
    fs.writeFileSync('${outside}/back/new.json', '{}');
    fs.writeFileSync('${outside}/card.png', '');
    fs.symlinkSync('${outside}', 'data');
    fs.writeFileSync('data/b.json', '{}');
    fs.writeFileSync('${outside}/b.json', '{}');
  `);
  await node.loaded();
  await node.received('wrote');
  assert.deepEqual(node.messages.filter((m) => m.op === 'wrote').map((m) => m.what), [`${outside}/b.json`]);
});

test('the address of a database has no password', async (t) => {
  const node = await run(t, `
    const lookup = (_host, _options, callback) => callback(new Error('not looked up'));
    require('node:net').connect({ host: 'ann:secret@db.invalid', port: 5432, lookup }).on('error', () => {});
  `);
  assert.equal((await node.received('finding')).what, 'db.invalid:5432');
});

test("a database that is opened once the process serves isn't reported, but a state file is", async (t) => {
  const node = await run(t, `client.once('ready', () => db.query(1))`, { standby: true });
  await node.received('ready');
  node.dispatch('BOTNODE', { active: true });
  await node.loaded();
  node.event('run', 1, 'MESSAGE_CREATE', message(1, `fs.writeFileSync('a.json', '{}')`));
  await node.finished(1);
  assert.match(findings(node).join(), /^state_file [^,]+$/);
});

test('a process that never logs in reports its state file', async (t) => {
  const node = await FakeNode.run(t, { 'web.js': `require('node:fs').writeFileSync('a.json', '{}');` });
  assert.equal((await node.received('finding')).kind, 'state_file');
});
