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
  return { 'lib/node_modules/driver/index.js': DRIVER.replace('PORT', server.address().port) };
}
