// Follows all the asynchronous work that some code begins, whether that code awaits it or not. The add-on uses this to
// tell when the program's start is over, and when an event of a backlog has nothing left to do.
//
// Each promise, timer and operation belongs to the Work in whose callback it was made. A socket belongs to the Work
// that last wrote to it, since a pool shares its sockets. The hooks cost time, so they are on only while a Work exists.
'use strict';

const hooks = require('node:async_hooks');
const { Socket } = require('node:net');
const { nodePort } = require('./environment.cjs');
const { PromiseRecord } = require('./promises.cjs');
const { watchRaces } = require('./races.cjs');

/** Bun has the functions of node:async_hooks, but they do nothing. */
const CAN_WATCH = !process.versions.bun;
/** A longer timer doesn't count as unfinished work, unless it is awaited. */
const SHORT_TIMER_MS = 1000;
/** The type of the add-on's own async resources. The patterns below match the types that async_hooks reports. */
const SCOPE = 'botnode';
/** The resources whose callbacks are caused from outside, such as a server's. They belong to no work. */
const PASSIVE = /^(?:\w+SERVERWRAP|SIGNALWRAP|UDPWRAP|FSEVENTWRAP|STATWATCHER)$/;
/** The resources of Node.js that call back when an operation has ended. A package's own types count as such too. */
const OPERATIONS = /^(?:FSREQCALLBACK|GETADDRINFOREQWRAP|QUERYWRAP|\w+CONNECTWRAP|PROCESSWRAP|WORKER)$/;
/** The operations that may last as long as the process. */
const SERVICES = /^(?:PROCESSWRAP|WORKER)$/;
/** The resources that only carry a context, or that have run by the next turn of the event loop. */
const NO_OPERATIONS = /^(?:botnode|TickObject|Microtask|UNDICI_\w+)$/;
/** Has the types of all resources of Node.js itself as its keys. */
const NODE_TYPES = /** @type {any} */ (hooks).asyncWrapProviders ?? {};

/** @type {Set<Work>} the works that haven't been stopped */
const watched = new Set();
/** @type {WeakMap<object, Work>} the work to which each resource, promise and socket belongs */
const owners = new WeakMap();
/** @type {WeakMap<object, PromiseRecord>} by promise */
let records = new WeakMap();
/** @type {WeakSet<object>} the resources whose callbacks are input or output */
const inputs = new WeakSet();
/** @type {PromiseRecord | undefined} the last promise that the running callback has made */
let newest;
/**
 * If V8 is running a callback only to connect a promise to the other promise with which it was resolved, this is the
 * first promise.
 * @type {PromiseRecord | undefined}
 */
let resolving;
/** @type {(() => void) | undefined} is set while the hooks are on */
let removeHooks;

/** All that some code has begun, and all that follows from it. */
class Work {
  /** @type {Set<PromiseRecord>} the calls of `await` and `then` that are still waiting */
  continuations = new Set();
  /** @type {Set<any>} the operations and short timers that haven't called back, and sockets without an answer */
  operations = new Set();
  /** @type {Map<object, number>} the operations that may be queries, each with the time since which it has no answer */
  unanswered = new Map();
  /** How many of the work's requests to the botnode node haven't ended. */
  requests = 0;
  /**
   * When the work last began or ended an operation, or made or continued a promise. A timer alone doesn't count, since
   * MongoDB's pool sets one every 100 ms for ever.
   */
  lastActiveAt = performance.now();
  /** When the work last had a callback for input or output. */
  lastInputAt = -Infinity;

  /**
   * @param {object} options
   * @param {boolean} [options.needsStacks] the records of the work's promises are to tell which code has made them.
   *   That takes more time than a typical listener does.
   * @param {() => void} [options.onCallback] is called before each callback that belongs to the work
   */
  constructor({ needsStacks = false, onCallback = () => {} }) {
    this.needsStacks = needsStacks;
    this.onCallback = onCallback;
    watched.add(this);
    if (CAN_WATCH) removeHooks ??= addHooks();
  }

  /**
   * Runs code as a part of this work.
   * @template T
   * @param {() => T} code
   */
  run(code) {
    const scope = new hooks.AsyncResource(SCOPE);
    owners.set(scope, this);
    this.lastActiveAt = performance.now();
    return scope.runInAsyncScope(code);
  }

  /** Makes the rest of the running callback a part of this work. */
  includeCaller() {
    if (!CAN_WATCH) return;
    const resource = runningResource();
    owners.set(resource, this);
    // The main script's resource is also the current one outside of any callback, so it must not stay in this work.
    process.nextTick(() => owners.delete(resource));
  }

  /** Reports whether nothing is left of the work. It is always false in Bun, where that can't be seen. */
  isIdle() {
    if (!CAN_WATCH || this.requests > 0) return false;
    for (const operation of this.operations) {
      const cancelled = operation._destroyed || operation.hasRef?.() === false;
      if (!cancelled || inputs.has(operation)) return false;
    }
    for (const continuation of this.continuations) {
      if (!continuation.hasLostRace()) return false;
    }
    return true;
  }

  /** Stops watching the work. After the last work, the hooks are removed. */
  stop() {
    watched.delete(this);
    this.continuations.clear();
    this.operations.clear();
    this.unanswered.clear();
    if (watched.size > 0) return;
    removeHooks?.();
    removeHooks = undefined;
    // The records refer to each other, so one promise that the program keeps would keep all earlier records alive.
    records = new WeakMap();
    newest = undefined;
    resolving = undefined;
  }
}

/**
 * Returns the async resource whose callback is running.
 * @returns {any}
 */
function runningResource() {
  const resource = /** @type {any} */ (hooks.executionAsyncResource());
  // An http.Agent wraps a socket that it reuses.
  return resource.constructor?.name === 'ReusedHandle' ? resource.handle : resource;
}

/** Returns the work that the running code is a part of. */
function currentWork() {
  const work = removeHooks && owners.get(runningResource());
  return work && watched.has(work) ? work : undefined;
}

/**
 * Runs code as a part of no work.
 * @template T
 * @param {() => T} code
 */
function outsideWork(code) {
  if (!currentWork()) return code();
  const scope = new hooks.AsyncResource(SCOPE);
  owners.delete(scope);
  return scope.runInAsyncScope(code);
}

/** Returns the last promise that the running callback has made. */
function newestPromise() {
  return newest;
}

/**
 * Is called for each new promise.
 * @param {Promise<unknown>} promise
 * @param {Promise<unknown>} [parent] the promise that it waits for, if an `await` or a `then` has made it
 */
function notePromise(promise, parent) {
  const work = currentWork();
  if (!work) return;
  const record = new PromiseRecord(Boolean(parent), work.needsStacks);
  record.parent = parent && records.get(parent);
  record.previous = newest;
  record.resolves = resolving;
  newest = record;
  work.lastActiveAt = performance.now();
  owners.set(promise, work);
  records.set(promise, record);
  if (parent) work.continuations.add(record);
}

/**
 * Is called for each promise that settles.
 * @param {Promise<unknown>} promise
 */
function noteSettled(promise) {
  const record = records.get(promise);
  if (!record) return;
  record.settled = true;
  owners.get(promise)?.continuations.delete(record);
  // A promise that settles right after a sleep stands for that sleep too. The program may have an async function
  // `sleep`, whose promise a loop awaits in place of the timer's own.
  record.sleep ??= records.get(runningResource())?.parent?.sleep;
}

/**
 * Is called for each new async resource, such as a timer, a socket or a call of the file system.
 * @param {number} _id
 * @param {string} type
 * @param {number} _trigger
 * @param {any} resource
 */
function noteResource(_id, type, _trigger, resource) {
  if (type === 'PROMISE') return;
  const work = currentWork();
  const repeats = type === 'Timeout' && resource._repeat;
  if (!work || repeats || PASSIVE.test(type)) return;
  owners.set(resource, work);
  if (type === 'Timeout' || type === 'Immediate') {
    if ((resource._idleTimeout ?? 0) <= SHORT_TIMER_MS) work.operations.add(resource);
  } else if (!NO_OPERATIONS.test(type)) {
    inputs.add(resource);
    work.lastActiveAt = performance.now();
    const isOperation = OPERATIONS.test(type) || !(type in NODE_TYPES);
    if (!isOperation) return;
    work.operations.add(resource);
    if (!SERVICES.test(type)) work.unanswered.set(resource, performance.now());
  }
}

/** Is called before each asynchronous callback. */
function noteCallback() {
  const resource = runningResource();
  const record = records.get(resource);
  newest = undefined;
  // V8 calls back for a promise a second time, or for one without a parent, only to connect it to another promise.
  const connectsPromises = record?.called || !record?.continues;
  resolving = record && connectsPromises ? record : undefined;
  if (record) record.called = true;
  const work = currentWork();
  if (!work) return;
  work.operations.delete(resource);
  work.unanswered.delete(resource);
  if (record) work.continuations.delete(record);
  if (record?.parent?.sleep?.inBackground) {
    owners.delete(resource); // what follows a sleep in the background is no part of the work
    return;
  }
  if (inputs.has(resource)) work.lastInputAt = performance.now();
  const isImmediate = Boolean(resource._onImmediate);
  if (record || isImmediate || inputs.has(resource)) work.lastActiveAt = performance.now();
  work.onCallback();
}

/**
 * Reports whether a write to a socket may be a query that gets an answer soon. That is untrue for a pipe, whose answer
 * comes through another pipe, and for MongoDB's monitor, which asks its server to answer only after ten seconds.
 * @param {any} socket
 * @param {unknown} data
 */
function mayBeQuery(socket, data) {
  const isNetwork = socket.connecting || socket.remotePort !== undefined;
  return isNetwork && !(Buffer.isBuffer(data) && data.includes('maxAwaitTimeMS'));
}

/**
 * Is called for each write to a socket. The socket then belongs to the current work, which waits for an answer on it.
 * @param {any} socket
 * @param {unknown} data
 */
function noteWrite(socket, data) {
  const handle = socket._handle;
  if (!handle || socket._isStdio) return;
  const work = currentWork();
  // Writes to the botnode node don't count: its link and its gateway send no answers, and requests to it are counted in
  // `requests`.
  const toNode = socket.remotePort === nodePort && socket.remoteAddress === '127.0.0.1';
  if (!work || toNode) {
    owners.delete(handle);
    return;
  }
  owners.set(handle, work);
  inputs.add(handle);
  work.operations.add(handle);
  if (!work.unanswered.has(handle) && mayBeQuery(socket, data)) work.unanswered.set(handle, performance.now());
  work.lastActiveAt = performance.now();
}

/** Turns the hooks on, and returns a function that removes them again. */
function addHooks() {
  const { promiseHooks } = require('node:v8');
  const stopPromises = promiseHooks.createHook({ init: notePromise, settled: noteSettled });
  const resources = hooks.createHook({ init: noteResource, before: noteCallback }).enable();
  const stopWatchingRaces = watchRaces();
  const sockets = /** @type {any} */ (Socket.prototype);
  const write = sockets.write;
  /** @this {Socket} */
  function watchedWrite(/** @type {unknown[]} */ ...args) {
    noteWrite(this, args[0]);
    return write.apply(this, args);
  }
  sockets.write = watchedWrite;
  return () => {
    stopPromises();
    resources.disable();
    stopWatchingRaces();
    if (sockets.write === watchedWrite) sockets.write = write; // unless a package has wrapped it meanwhile
  };
}

module.exports = { Work, currentWork, newestPromise, outsideWork };
