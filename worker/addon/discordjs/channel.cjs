// Carries messages between a sharding manager and its children when they run on different machines. It takes the place
// of the IPC channel that Node.js gives a forked process. The botnode nodes pass on a stream of bytes for each pair of
// processes, and this file puts one message in JSON on each line of that stream.
'use strict';

const { EventEmitter } = require('node:events');
const { createInterface } = require('node:readline');
const link = require('./link.cjs');
const { outsideWork } = require('./work.cjs');

/** How many bytes of a stream go into one message to the node. */
const CHUNK = 256 << 10;
const LINE_FEED = 10;

/**
 * A process at the other end. A manager has no shards.
 * @typedef {{ copy: number, shards?: number[], total?: number }} Peer
 */
/**
 * What one process sends to another: a message of the program or its library, the sender's exit code, or a manager's
 * word that it no longer answers the receiver.
 * @typedef {{ message?: unknown, exit?: number, dismissed?: boolean }} Envelope
 */

/**
 * Emits "peers" with the list of peers and whether calls across shards have to fail, whenever either changes. Emits
 * "envelope" with a peer's id and its Envelope.
 */
class Channel extends EventEmitter {
  /** @type {import('node:net').Socket | undefined} */
  #socket;
  /** @type {Map<number, Buffer[]>} the beginning of each peer's next line */
  #unfinished = new Map();
  #keepsAlive = true;

  constructor() {
    super();
    outsideWork(() => link.connect('/botnode/channel', (socket) => this.#serve(socket)));
  }

  /**
   * Says whether the channel keeps the process from exiting.
   * @param {boolean} keepsAlive
   */
  keepAlive(keepsAlive) {
    this.#keepsAlive = keepsAlive;
    if (keepsAlive) this.#socket?.ref();
    else this.#socket?.unref();
  }

  /**
   * Sends a message to the node itself. It must not be called before the first list of peers has come.
   * @param {object} message
   */
  tellNode(message) {
    this.#socket?.write(`${JSON.stringify(message)}\n`);
  }

  /**
   * @param {number} copy the peer's id
   * @param {string} json an Envelope
   */
  send(copy, json) {
    const bytes = Buffer.from(`${json}\n`);
    for (let start = 0; start < bytes.length; start += CHUNK) {
      this.tellNode({ op: 'data', copy, data: bytes.toString('base64', start, start + CHUNK) });
    }
  }

  /** @param {import('node:net').Socket} socket */
  #serve(socket) {
    this.#socket = socket.setNoDelay();
    this.keepAlive(this.#keepsAlive);
    this.tellNode({ op: 'hello' });
    const lines = createInterface({ input: socket });
    lines.on('error', () => socket.destroy());
    lines.on('line', (line) => {
      const { op, peers, calls_fail: callsFail, copy, data } = JSON.parse(line);
      if (op === 'peers') this.emit('peers', peers ?? [], Boolean(callsFail));
      if (op === 'data') this.#receive(copy, Buffer.from(data, 'base64'));
    });
    socket.on('end', () => socket.destroy());
    socket.on('close', () => link.end('the channel to the other processes of the bot has closed'));
  }

  /**
   * @param {number} copy
   * @param {Buffer} bytes
   */
  #receive(copy, bytes) {
    let rest = bytes;
    for (let end = rest.indexOf(LINE_FEED); end >= 0; end = rest.indexOf(LINE_FEED)) {
      const line = Buffer.concat([...this.#unfinished.get(copy) ?? [], rest.subarray(0, end)]);
      this.#unfinished.delete(copy);
      rest = rest.subarray(end + 1);
      // An exception of the program's listener must not lose the lines that follow.
      process.nextTick(() => this.emit('envelope', copy, JSON.parse(line.toString())));
    }
    if (rest.length > 0) this.#unfinished.set(copy, [...this.#unfinished.get(copy) ?? [], rest]);
  }
}

/** How many messages wait for a peer. Beyond that the oldest are dropped. */
const MAX_WAITING = 10_000;

/** The messages for one peer, which wait while there is none. */
class Outbox {
  /** The peer's id, or 0. */
  peer = 0;
  #channel;
  /** @type {string[]} */
  #waiting = [];

  /** @param {Channel} channel */
  constructor(channel) {
    this.#channel = channel;
  }

  /**
   * Does what `send` does on an IPC channel.
   * @param {unknown} message
   * @param {unknown[]} more may have a callback
   */
  send(message, more = []) {
    if (message === undefined) throw new TypeError('The "message" argument must be specified');
    this.#waiting.push(JSON.stringify({ message }));
    if (this.#waiting.length > MAX_WAITING) this.#waiting.shift();
    this.flush();
    const callback = more.find((argument) => typeof argument === 'function');
    if (callback) process.nextTick(callback, null);
    return true;
  }

  flush() {
    if (!this.peer) return;
    for (const json of this.#waiting.splice(0)) this.#channel.send(this.peer, json);
  }

  clear() {
    this.#waiting = [];
  }
}

/** How often a request is made again because the process that was to answer it has gone. */
const MAX_REPEATS = 2;

/**
 * Makes a request of another process, and makes it again if that process goes before it has answered. The libraries
 * would wait for the answer for ever.
 * @template T
 * @param {() => EventEmitter | undefined} watch returns what emits "lost" when the process that is asked now has gone,
 *   with an error if the request must not be repeated
 * @param {(repeats: number) => Promise<T>} request
 * @returns {Promise<T>}
 */
function repeatAfterLoss(watch, request, repeats = 0) {
  const emitter = watch();
  if (!emitter) return request(repeats);
  return new Promise((resolve, reject) => {
    const onLost = (/** @type {Error | undefined} */ error) => {
      if (error) reject(error);
      else if (repeats === MAX_REPEATS) reject(new Error('the process that was asked keeps ending before it answers'));
      else resolve(repeatAfterLoss(watch, request, repeats + 1));
    };
    emitter.once('lost', onLost);
    request(repeats).then(resolve, reject).finally(() => emitter.off('lost', onLost));
  });
}

/**
 * Reports whether a message is the one by which discord.js or discord-hybrid-sharding says that a child is ready.
 * @param {any} message
 */
function saysReady(message) {
  const HYBRID_CLIENT_READY = 15;
  return Boolean(message?._ready) || message?._type === HYBRID_CLIENT_READY;
}

module.exports = { Channel, Outbox, repeatAfterLoss, saysReady };
