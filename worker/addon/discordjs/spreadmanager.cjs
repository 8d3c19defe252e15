// Has the botnode nodes start the children of a sharding manager, on any machine. In place of each forked process the
// manager gets an object that looks like one. A child that runs already, as after a restart of the manager, is adopted.
'use strict';

const { EventEmitter } = require('node:events');
const { PassThrough } = require('node:stream');
const { clearTimeout, setTimeout } = require('node:timers');
const { Channel, Outbox, saysReady } = require('./channel.cjs');

/** How long requests wait for a child that has no process. */
const ABSENCE_MS = 60_000;

/** @typedef {{ shards: number[], total: number }} Part */

/**
 * @param {Part} a
 * @param {import('./channel.cjs').Peer | Part} b
 */
function isSamePart(a, b) {
  return a.total === b.total && String(a.shards) === String(b.shards);
}

/**
 * Reports whether two parts have guilds in common, as ShardList.Overlaps of package fsm does.
 * @param {Part} a
 * @param {Part} b
 */
function shareGuilds(a, b) {
  let [divisor, rest] = [a.total, b.total];
  while (rest > 0) [divisor, rest] = [rest, divisor % rest];
  const remainders = new Set(a.shards.map((id) => id % divisor));
  return b.shards.some((id) => remainders.has(id % divisor));
}

/** Stands for the ChildProcess of one part. */
class RemoteChild extends EventEmitter {
  /** The process may be on another machine, so it has no id that the manager could use. */
  pid = undefined;
  connected = true;
  killed = false;
  /** @type {number | null} */
  exitCode = null;
  /** @type {string | null} */
  signalCode = null;
  /** Emits "lost" when a process has gone. It is apart, since a library removes all listeners of a child. */
  losses = new EventEmitter().setMaxListeners(0);
  #manager;
  #outbox;
  #hasBeenReady = false;
  /** @type {number | undefined} the code with which the present process has said that it exits */
  #announcedCode;
  /** @type {NodeJS.Timeout | undefined} */
  #absence;

  /**
   * @param {SpreadManager} manager
   * @param {Part} part
   * @param {boolean} silent the manager expects pipes. They stay empty, since the child's own node keeps its output.
   */
  constructor(manager, part, silent) {
    super();
    this.part = part;
    this.#manager = manager;
    this.#outbox = new Outbox(manager.channel);
    this.stdout = silent ? new PassThrough() : null;
    this.stderr = silent ? new PassThrough() : null;
    this.#awaitProcess();
  }

  get peer() {
    return this.#outbox.peer;
  }

  /**
   * @param {unknown} message
   * @param {unknown[]} more
   */
  send(message, ...more) {
    return this.#outbox.send(message, more);
  }

  kill() {
    if (!this.connected) return false;
    this.killed = true;
    this.#manager.channel.tellNode({ op: 'launch', part: this.part });
    this.#manager.release(this);
    process.nextTick(() => this.#exit());
    return true;
  }

  /** @param {import('./channel.cjs').Envelope} envelope */
  receive({ message, exit }) {
    this.#announcedCode = exit;
    if (exit !== undefined) return;
    if (saysReady(message)) this.#hasBeenReady = true;
    this.emit('message', message);
  }

  /**
   * Follows the part to its present process.
   * @param {number} peer the id of that process, or 0 if the part has none
   */
  follow(peer) {
    if (peer === this.peer) return;
    // The libraries take a child's end before it was ready for a failure of the whole start, so they aren't told of it.
    if (this.peer && this.#hasBeenReady) {
      this.#manager.release(this);
      this.#exit();
      return;
    }
    const hadProcess = Boolean(this.peer);
    this.#outbox.peer = peer;
    this.#outbox.flush();
    this.#awaitProcess();
    if (hadProcess) this.#reportLoss();
  }

  /** Is called when the child no longer stands for its part. */
  detach() {
    this.connected = false;
    this.#outbox.peer = 0;
    clearTimeout(this.#absence);
  }

  /** Fails the requests that wait for a child which the manager has replaced by another. */
  giveUp() {
    this.losses.emit('lost', new Error(`the process of shards ${this.part.shards} was replaced before it answered`));
  }

  #exit() {
    this.exitCode = this.#announcedCode ?? null;
    this.signalCode = this.exitCode === null ? 'SIGTERM' : null;
    this.emit('exit', this.exitCode, this.signalCode);
    this.emit('close', this.exitCode, this.signalCode);
    this.#reportLoss();
  }

  /** A request isn't repeated if the process has exited by itself, since the request may have told it to. */
  #reportLoss() {
    const exited = new Error(`the process of shards ${this.part.shards} has exited before it answered`);
    this.losses.emit('lost', this.#announcedCode === undefined ? undefined : exited);
    this.#announcedCode = undefined;
  }

  #awaitProcess() {
    clearTimeout(this.#absence);
    if (this.peer) return;
    this.#absence = setTimeout(() => {
      this.#outbox.clear();
      this.#awaitProcess();
      this.losses.emit('lost', new Error(`shards ${this.part.shards} have no process: see \`botnode worker status\``));
    }, ABSENCE_MS).unref();
  }
}

/** The manager's end of the channel. */
class SpreadManager {
  channel = new Channel();
  /** Settles when this manager is the active one, and may ask for children. */
  active = new Promise((resolve) => {
    this.channel.once('peers', resolve);
  });
  /** @type {Set<RemoteChild>} */
  #children = new Set();
  /** @type {import('./channel.cjs').Peer[]} */
  #peers = [];
  /** @type {Set<number>} the processes that are ending, and that no new child may stand for */
  #released = new Set();
  /** @type {Map<number, import('./channel.cjs').Envelope[]>} what has come from processes that have no child yet */
  #early = new Map();

  constructor() {
    this.channel.on('peers', (peers) => {
      const isListed = (/** @type {number} */ copy) => peers.some((/** @type {any} */ peer) => peer.copy === copy);
      for (const { copy } of this.#peers.filter((peer) => !isListed(peer.copy))) this.#early.delete(copy);
      this.#peers = peers;
      this.#followPeers();
    });
    this.channel.on('envelope', (copy, envelope) => {
      if (this.#released.has(copy)) return;
      if (!this.#early.has(copy)) this.#early.set(copy, []);
      this.#early.get(copy)?.push(envelope);
      this.#deliver();
    });
  }

  /**
   * Does what child_process.fork does.
   * @param {Part} part
   * @param {string} launch how the process is started
   * @param {boolean} silent
   */
  fork(part, launch, silent) {
    // In a recluster, the manager starts a child before it ends the old one. But a part has only one process.
    const replaced = [...this.#children].filter((child) => shareGuilds(child.part, part));
    for (const child of replaced) {
      this.release(child);
      child.giveUp();
    }
    this.channel.tellNode({ op: 'launch', part: { ...part, launch }, replaces: replaced.length > 0 });
    const child = new RemoteChild(this, part, silent);
    this.#children.add(child);
    this.channel.keepAlive(true);
    process.nextTick(() => this.#followPeers()); // by then the library listens to the child
    return child;
  }

  /** @param {RemoteChild} child */
  release(child) {
    if (child.peer) this.#dismiss(child.peer);
    child.detach();
    this.#children.delete(child);
    this.channel.keepAlive(this.#children.size > 0);
  }

  /**
   * Stops listening to a process that is to end, and tells it so.
   * @param {number} copy
   */
  #dismiss(copy) {
    if (this.#released.has(copy)) return;
    this.#released.add(copy);
    const isRunning = this.#peers.some((peer) => peer.copy === copy);
    if (isRunning) this.channel.send(copy, JSON.stringify({ dismissed: true }));
  }

  #followPeers() {
    for (const child of [...this.#children]) {
      for (const other of this.#peers) {
        const otherPart = { shards: other.shards ?? [], total: other.total ?? 1 };
        if (shareGuilds(child.part, otherPart) && !isSamePart(child.part, otherPart)) this.#dismiss(other.copy);
      }
      const peer = this.#peers.find((other) => isSamePart(child.part, other) && !this.#released.has(other.copy));
      child.follow(peer?.copy ?? 0);
    }
    this.#deliver();
  }

  #deliver() {
    for (const child of [...this.#children]) {
      const envelopes = this.#early.get(child.peer) ?? [];
      this.#early.delete(child.peer);
      for (const envelope of envelopes) child.receive(envelope);
    }
  }
}

// The type checker takes a class for a type only if it is exported in this form.
exports.RemoteChild = RemoteChild;
exports.SpreadManager = SpreadManager;
