// This process's link to its node. worker/link has the messages.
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
/** How long a program that has left may go on without its link, for its own handlers of SIGTERM. */
const GRACE_MS = 10_000;
/** Names this process or thread. A process id alone may be used again. */
const PROCESS = `${process.pid}.${threadId}.${Date.now()}`;

/** @typedef {{ standby?: boolean, timeout_ms?: number, load_timeout_ms?: number, process?: string }} Welcome */

/** @type {import('node:net').Socket | undefined} */
let socket;
/** @type {Promise<Welcome> | undefined} */
let welcome;
/** @type {Map<string, object>} the last hazard and the findings that wait for the link, by their kinds */
const unsent = new Map();
/** Emits the node's messages of a deploy, by their op. */
const orders = new EventEmitter();

/**
 * Writes a line to standard error at once, so that it isn't lost if the process ends.
 * @param {string} text
 */
function say(text) {
  try {
    writeSync(2, `botnode: ${text}\n`);
  } catch {
    // The reader may have died with the node.
  }
}

/**
 * Ends the process: another copy may have its events by now.
 * @param {string} why
 */
function end(why) {
  say(`${why}; exiting`);
  if (isMainThread) process.exit(1);
  process.kill(process.pid, 'SIGKILL'); // exit would end this thread alone
}

/** @param {object} message */
function send(message) {
  socket?.write(`${JSON.stringify(message)}\n`);
}

/**
 * Reports a job or a port now, or when the link opens. That repeats it, since only a link can be paused.
 * @param {string} why continues "the program ..."
 * @param {boolean} urgent it is reported even if this process never has a link, like a dashboard beside the bot
 */
function sendHazard(why, urgent) {
  const message = { op: 'hazard', why, process: PROCESS };
  if (socket) return send(message);
  unsent.set('hazard', message);
  if (urgent) post(message);
}

/**
 * Reports a finding now, or when the link opens.
 * @param {string} kind
 * @param {string} what
 * @param {boolean} urgent as for a hazard
 */
function sendFinding(kind, what, urgent) {
  const message = { op: 'finding', kind, what };
  if (socket) send(message);
  else if (urgent) post(message);
  else unsent.set(kind, message);
}

/** @param {object} message */
function post(message) {
  const options = { method: 'POST', headers: { Authorization: `Bot ${key}` }, agent: new http.Agent() };
  const request = http.request(`${url}/botnode/addon`, options, (response) => response.resume());
  request.on('error', () => {}); // without its node the process is about to be killed
  request.end(JSON.stringify(message));
}

/**
 * Asks for the upgrade until the node takes or refuses it.
 * @param {(upgraded: import('node:net').Socket) => void} opened
 */
function connect(opened) {
  const headers = { Authorization: `Bot ${key}`, Connection: 'Upgrade', Upgrade: 'botnode' };
  const request = http.get(`${url}/botnode/addon`, { headers, agent: new http.Agent() });
  request.on('error', (error) => end(`can't connect to the node (${error.message})`));
  request.on('response', (response) => {
    response.resume();
    if (response.statusCode === 503) setTimeout(connect, RETRY_MS, opened);
    else end(`the node rejected the connection with status ${response.statusCode}`);
  });
  request.on('upgrade', (_, upgraded, head) => {
    upgraded.unshift(head);
    opened(upgraded);
  });
}

/**
 * Reads the node's messages until the link ends.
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
      link.unref(); // a program that has nothing left to do ends as ever
      for (const report of unsent.values()) send(report);
      welcomed(message);
    } else if (message.op === 'left' && !left) {
      left = true;
      link.unref();
      release();
    } else {
      orders.emit(message.op);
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
 * @param {{ library: string, lacks?: string }} hello
 * @returns {Promise<Welcome>}
 */
function open(hello) {
  welcome ??= new Promise((resolve) => {
    connect((upgraded) => {
      socket = upgraded.setNoDelay();
      const hooked = !hello.lacks && !process.versions.bun;
      send({ op: 'hello', confirms: true, process: hooked ? PROCESS : undefined, ...hello });
      serve(socket, resolve);
    });
  });
  return welcome;
}

module.exports = { open, orders, say, send, sendFinding, sendHazard };
