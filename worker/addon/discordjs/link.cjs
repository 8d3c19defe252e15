// This process's link to its botnode node: a connection on which both send lines of JSON, after an HTTP upgrade. The Go
// package worker/link defines the messages. The process ends when the link does, since the node may then have given its
// events to another process.
'use strict';

const { EventEmitter } = require('node:events');
const { writeSync } = require('node:fs');
const http = require('node:http');
const { createInterface } = require('node:readline');
const { setTimeout } = require('node:timers');
const { isMainThread, threadId } = require('node:worker_threads');
const { url, key } = require('./environment.cjs');
const { delaySigterm } = require('./sigterm.cjs');

/** The wait before a node that isn't ready is asked again. */
const RETRY_MS = 200;
/**
 * How long a program that is stopping may go on after its link has ended, so that its handlers of SIGTERM can finish.
 */
const GRACE_MS = 10_000;
/** Before 1.4, Bun reports an accepted upgrade as a plain response, and gives no socket. */
const NO_UPGRADE = "this version of Bun can't connect to the node; install Bun 1.4 or newer on each server";
/** Names this process or thread at the node. It has the time, since a process id may be used again. */
const PROCESS = `${process.pid}.${threadId}.${Date.now()}`;

/**
 * The node's answer to the first message, with its settings for this process.
 * @typedef {object} Welcome
 * @property {boolean} [standby]
 * @property {number} [timeout_ms]
 * @property {number} [load_timeout_ms]
 * @property {string} [process]
 * @property {boolean} [keeps_output]
 * @property {number} [copy] is set if the node has made this process a child: see child.cjs
 */

/** @type {import('node:net').Socket | undefined} */
let socket;
/** @type {Promise<Welcome> | undefined} */
let welcome;
/** The key of this process. A child gets one of its own. */
let ownKey = key;
/** @type {Map<string, object>} the reports that wait for the link to open: the last hazard, and findings by kind */
const unsent = new Map();
/** Emits the node's orders (note, drain, pause, resume, linger and stop), each under its name. */
const orders = new EventEmitter();

/**
 * Writes a line to standard error at once, so that it isn't lost if the process ends.
 * @param {string} text
 */
function say(text) {
  try {
    writeSync(2, `botnode: ${text}\n`);
  } catch {
    // The node reads standard error, and may have died.
  }
}

/**
 * Ends the process, because another process may have its events by now.
 * @param {string} why
 */
function end(why) {
  say(`${why}; exiting`);
  if (isMainThread) process.exit(1);
  process.kill(process.pid, 'SIGKILL'); // in a worker thread, process.exit would end only that thread
}

/**
 * Sends a message to the node, if the link is open.
 * @param {object} message
 */
function send(message) {
  socket?.write(`${JSON.stringify(message)}\n`);
}

/**
 * Reports a hazard, which is a periodic job or a port, now or when the link opens. Even if it has been posted, it is
 * sent again on the link, since the node can pause a process only through its link.
 * @param {string} why words that continue "the program ..."
 * @param {boolean} urgent report it even if this process never opens a link, like a dashboard beside the bot
 */
function sendHazard(why, urgent) {
  const message = { op: 'hazard', why, process: PROCESS };
  if (socket) return send(message);
  unsent.set('hazard', message);
  if (urgent) post(message);
}

/**
 * Reports state that the program keeps, now or when the link opens.
 * @param {{ op: 'finding' | 'wrote', kind?: string, what: string }} message
 * @param {boolean} urgent report it even if this process never opens a link
 */
function sendReport(message, urgent) {
  if (socket) send(message);
  else if (urgent) post(message);
  else unsent.set(message.kind ?? message.what, message);
}

/**
 * Sends one message to the node in a request of its own, without the link.
 * @param {object} message
 */
function post(message) {
  const options = { method: 'POST', headers: { Authorization: `Bot ${key}` }, agent: new http.Agent() };
  const request = http.request(`${url}/botnode/addon`, options, (response) => response.resume());
  request.on('error', () => {}); // without its node the process is about to be killed
  request.end(JSON.stringify(message));
}

/**
 * Asks the node to upgrade a connection to a link, and asks again for as long as the node says that it isn't ready.
 * @param {string} path
 * @param {(upgraded: import('node:net').Socket) => void} opened
 */
function connect(path, opened) {
  const headers = { Authorization: `Bot ${key}`, Connection: 'Upgrade', Upgrade: 'botnode' };
  const request = http.get(url + path, { headers, agent: new http.Agent() });
  request.on('error', (error) => end(`can't connect to the node (${error.message})`));
  request.on('response', (response) => {
    response.resume();
    if (response.statusCode === 503) setTimeout(connect, RETRY_MS, path, opened);
    else if (response.statusCode === 101) end(NO_UPGRADE);
    else end(`the node rejected the connection with status ${response.statusCode}`);
  });
  request.on('upgrade', (_, upgraded, head) => {
    upgraded.unshift(head);
    opened(upgraded);
  });
}

/**
 * Reads the node's messages until the link ends. It also handles SIGTERM: it sends "leave", and lets the program have
 * the signal only when the node has answered "left".
 * @param {import('node:net').Socket} link
 * @param {(welcome: Welcome) => void} welcomed
 */
function serve(link, welcomed) {
  let left = false;
  const release = delaySigterm(() => {
    link.ref();
    send({ op: 'leave' });
  });
  const lines = createInterface({ input: link });
  lines.on('error', () => link.destroy());
  lines.on('line', (line) => {
    const message = JSON.parse(line);
    if (message.op === 'welcome') {
      link.unref(); // the link alone must not keep alive a program that has nothing left to do
      for (const report of unsent.values()) send(report);
      if (message.copy) ownKey = `${key}-${message.copy}`;
      welcomed(message);
    } else if (message.op === 'left' && !left) {
      left = true;
      link.unref();
      release();
    } else {
      orders.emit(message.op, message);
    }
  });
  link.on('end', () => link.destroy());
  link.on('close', () => {
    const why = 'connection to the node closed';
    if (left) setTimeout(end, GRACE_MS, why).unref();
    else end(why);
  });
}

/**
 * Opens the link, unless it is open. If that fails, the process ends.
 * @param {{ library: string, lacks?: string, limits?: string[], shards?: number[], total_shards?: number }} hello the
 *   library's version, a needed name and the lesser ones that it lacks, and the shards of a process that may become a
 *   child
 * @returns {Promise<Welcome>}
 */
function open(hello) {
  welcome ??= new Promise((resolve) => {
    connect('/botnode/addon', (upgraded) => {
      socket = upgraded.setNoDelay();
      // Only a process that names itself gets the orders of a deploy.
      const canPause = !hello.lacks && !process.versions.bun;
      const abilities = { confirms: true, notes: true, tells_timers: true };
      send({ op: 'hello', ...abilities, process: canPause ? PROCESS : undefined, ...hello });
      serve(socket, resolve);
    });
  });
  return welcome;
}

function isOpen() {
  return socket !== undefined;
}

/** Returns the key with which this process logs in and makes its requests. */
function keyOfProcess() {
  return ownKey;
}

module.exports = { connect, end, isOpen, keyOfProcess, open, orders, say, send, sendHazard, sendReport };
