// A database with a driver, for programs that load and save.
import { once } from 'node:events';
import { createServer } from 'node:net';
import { createInterface } from 'node:readline';

/** Like real drivers, it shares a connection, and has promises and timers that never end. */
const DRIVER = `
  const { createInterface } = require('node:readline');
  const callbacks = [];
  let socket;
  function connect() {
    socket = require('node:net').connect(PORT, '127.0.0.1').setNoDelay();
    createInterface({ input: socket }).on('line', () => callbacks.shift()());
  }
  exports.call = (ms, callback) => {
    if (!socket) connect();
    callbacks.push(callback);
    socket.write(ms + '\\n');
  };
  exports.query = async (ms) => {
    await Promise.race([new Promise((resolve) => exports.call(ms, resolve)), new Promise(() => {})]);
  };
  exports.find = (ms) => ({ then(resolve, reject) { return exports.query(ms).then(resolve, reject); } });
  exports.connect = async () => {
    await exports.query(1);
    (async () => { await new Promise(() => {}); })();
    (function monitor() { setTimeout(() => exports.call(1, monitor), 1000); })();
    (function sweep() { setTimeout(() => process.nextTick(sweep), 100); })();
    setInterval(() => {}, 50);
  };
  exports.restore = async (steps, done) => {
    for (let i = 0; i < steps; i++) await exports.query(20);
    done();
  };
  exports.transaction = async (work) => {
    const aborted = new Promise(() => {}).then(() => {});
    const limit = setTimeout(() => {}, 5000);
    await Promise.race([exports.query(1), aborted]);
    await work();
    clearTimeout(limit);
  };
  exports.stream = (parts, apartMs) => new Promise((resolve) => {
    callbacks.push(...Array(parts - 1).fill(() => {}), resolve);
    socket.write(Array.from({ length: parts }, (_, i) => i * apartMs + '\\n').join(''));
  });
  exports.block = (command) => {
    const words = command.split(' ');
    const silent = require('node:net').createServer().listen(0, '127.0.0.1', () => {
      const request = ['*' + words.length, ...words.flatMap((word) => ['$' + word.length, word]), ''].join('\\r\\n');
      require('node:net').connect(silent.address().port, '127.0.0.1').write(request);
    });
  };
  exports.tell = (text) => require('node:net').connect(PORT, '127.0.0.1').write(text);
  exports.later = (ms, callback) => { setTimeout(callback, ms); };
  exports.watch = async function* () { await new Promise(() => {}); };
  exports.cursor = async function* () { yield await exports.query(3500); };
  exports.listener = (run) => async () => { await run(); };
  exports.loader = (done) => async () => { await exports.query(1500); done(); };
`;

/** What the programs of these tests begin with. */
export const HELPERS = `
  const fs = require('node:fs');
  const { once } = require('node:events');
  const promises = require('node:timers/promises');
  const db = require('./lib/node_modules/driver');
  const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
`;

/** Starts a database that answers each line after as many milliseconds as it says. Returns the driver's files. */
export async function database(t) {
  const server = createServer((socket) => {
    socket.setNoDelay();
    const lines = createInterface({ input: socket }).on('error', () => {});
    lines.on('line', (ms) => setTimeout(() => socket.write('\n'), Number(ms)).unref());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  return { 'lib/node_modules/driver/index.js': DRIVER.replaceAll('PORT', server.address().port) };
}
