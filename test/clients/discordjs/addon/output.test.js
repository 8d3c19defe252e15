import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CLIENT, FakeNode, message } from './node.js';

/** Runs a bot whose listener evaluates each message, and returns a function that sends one and waits for its end. */
async function runEvaluator(t, welcome) {
  const node = await FakeNode.run(t, { 'bot.js': `
    const { error: kept } = console;
    function failure(text) { return new TypeError(text); }
    console.error(new Error('before any event'));
    ${CLIENT}
    client.on('messageCreate', async (m) => { await eval(m.content); });
  ` }, welcome);
  await node.received('ready');
  let position = 0;
  const run = async (code, op) => {
    node.event('run', ++position, 'MESSAGE_CREATE', message(position, code));
    await node.finished(position);
    return node.messages.filter((m) => m.op === op && m.event === position);
  };
  return { node, run };
}

test('an error that a listener prints is reported as caught', async (t) => {
  const { node, run } = await runEvaluator(t);
  const cases = [
    ['console.error(new TypeError("a"))', ['TypeError: a']],
    ['console.warn("text", new Error("a"), new Error("b"))', ['Error: a', 'Error: b']],
    ['console.log({ results: [new Error("a")] })', ['Error: a']],
    ['Promise.reject(new Error("a")).catch(kept)', ['Error: a']],
    ['const e = new Error("a"); console.info(e, { e })', ['Error: a']],
    ['console.debug(new Error("a")); console.error("Error: b", null)', []],
    ['console.error(new (class Pool { last = new Error("a") })())', []],
    ['console.error({ get a() { process.exit(1); } }, new Proxy({}, { getPrototypeOf: () => process.exit(1) }))', []],
    ['const loop = []; loop.push(loop); console.error(loop)', []],
  ];
  for (const [code, want] of cases) {
    assert.deepEqual((await run(code, 'caught')).map((m) => m.why), want, code);
  }
  assert.match((await node.received('caught')).stack, /^TypeError\n {4}at .*bot\.js/);
  assert.equal(node.messages.filter((m) => m.op === 'caught').length, 6);
  assert.deepEqual(node.messages.filter((m) => ['error', 'final', 'printed'].includes(m.op)), []);
  assert.equal(node.count('failed'), 0);
  await node.printed('TypeError: a');
});

test('a stack trace that a listener prints as text is reported as caught', async (t) => {
  const { run } = await runEvaluator(t);
  const made = 'const e = failure("a\\nb");';
  const winston = (format, call) => `{ const w = require('winston'); const f = w.format;
    w.createLogger({ format: ${format}, transports: [new w.transports.Console()] }).${call}; }`;
  const pino = (options, call) => `require('pino')(${options}).${call}`;
  const counted = [
    'console.error(e.stack)',
    'console.log(`[12:00:01] Error: ${e.stack}`)',
    'console.error("Error in a command:", { message: e.message, stack: e.stack })',
    'console.error(JSON.stringify({ level: "error", stack: e.stack }))',
    'console.error(e, e.stack)',
    'process.stderr.write(`\\x1b[31m${e.stack}\\x1b[0m\\n`)',
    winston('f.combine(f.errors({ stack: true }), f.json())', 'error(e)'),
    winston('f.simple()', 'error("the command has failed:", e)'),
    winston('f.prettyPrint()', 'error("the command has failed:", e)'),
    winston('f.combine(f.colorize(), f.printf((i) => `${i.level}: ${i.message}`))', 'error(e.stack)'),
    pino('', 'error(e)'),
    pino('require("pino").destination({ dest: 1, sync: false })', 'warn({ err: e }, "failed")'),
    pino('{ transport: { target: "pino/file" } }', 'error(e)'),
  ];
  for (const code of counted) {
    const caught = await run(`${made} ${code}`, 'caught');
    assert.deepEqual(caught.map((m) => m.why), ['TypeError: a\nb'], code);
    assert.match(caught[0].stack, /^(TypeError\n)? {4}at failure \(.*bot\.js:\d+:\d+\)\n[^]*\nthrow \w{64}$/, code);
  }
  const ignored = [
    'console.debug(e.stack)',
    'console.log(JSON.stringify({ a: "\\n    at x", b: \'"\'.repeat(100000) }))',
    'console.trace("here")',
    pino('{ level: "debug" }', 'debug(e)'),
    'console.log("a user wrote: Error: x\\n    at run (/srv/bot.js:1:1)\\n    at x (/etc/passwd:1:1)")',
    'console.log("Error: x\\n    at run (node:fs:1:1)\\n    at run (bot.js:1:1)\\n    at file://%/a.js:1:1")',
    'console.log(`"\\\\q\\\\n    at x"`)',
  ];
  for (const code of ignored) assert.deepEqual(await run(`${made} ${code}`, 'caught'), [], code);
});

test('errors outside of events are reported once, and only so many at a time', async (t) => {
  const node = await FakeNode.run(t, { 'bot.js': `
    ${CLIENT}
    client.on('error', console.error);
    client.once('clientReady', async () => {
      for (let i = 0; i < 1000; i++) console.error(new Error('again'));
    });
    client.once('messageCreate', () => process.kill(process.pid, 'SIGUSR2'));
    process.on('SIGUSR2', () => console.error(new Error('last')));
    const thrown = new Error('printed, and thrown on');
    client.prependOnceListener('clientReady', async () => {
      console.error(thrown);
      throw thrown;
    });
  ` });
  const reported = () => node.messages.filter((m) => m.op === 'background').map((m) => m.why);
  await node.until(() => reported().length >= 199);
  node.event('run', 1, 'MESSAGE_CREATE', message(1, 'go on'));
  await node.until(() => reported().includes('Error: last'));
  assert.deepEqual(reported(), [...Array(199).fill('Error: again'), 'Error: last']);
});

test('an interval that an event has left running is not blamed on that event', async (t) => {
  const { node, run } = await runEvaluator(t);
  await run('setInterval(() => globalThis.fails-- > 0 && console.error(new Error("a")), 1)');
  await run('globalThis.fails = 3');
  const reported = () => node.messages.filter((m) => m.why === 'Error: a').map((m) => m.event);
  await node.until(() => reported().length === 3);
  assert.deepEqual(reported(), [1, undefined, undefined]);
});

test('the lines that a listener prints are copied', async (t) => {
  const { node, run } = await runEvaluator(t, { keeps_output: true });
  const cases = [
    ['console.log("a\\nb"); console.error("c")', ['stdout a\nb', 'stderr c']],
    ['process.stdout.write("a"); process.stdout.write(Buffer.from("é\\nrest"))', ['stdout aé']],
    ['console.log("a"); console.log("x".repeat(9000)); console.log("after")', ['stdout a', 'stdout dropped']],
  ];
  for (const [code, want] of cases) {
    assert.deepEqual((await run(code, 'printed')).map((m) => `${m.stream} ${m.text ?? 'dropped'}`), want, code);
  }
  await node.printed('after');
  assert.ok(node.lines.includes('aé') && node.lines.includes('x'.repeat(9000)));
  assert.ok(node.messages.every((m) => m.op !== 'printed' || m.event));
});
