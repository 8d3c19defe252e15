// Follows all that some code begins, awaited or not: the program's start, or an event of a backlog.
//
// Each promise, timer and operation belongs to the work in whose callback it was made. A socket belongs to the work
// that last wrote to it, since pools share theirs. The hooks cost time, so they are on only while there is a Work.
'use strict';

const hooks = require('node:async_hooks');
const { Socket } = require('node:net');
const { nodePort } = require('./environment.cjs');
const { PromiseRecord } = require('./promises.cjs');

/** Bun has these hooks only by name. */
const CAN_WATCH = !process.versions.bun;
/** A timer that is longer is no unfinished work, unless it is awaited. */
const SHORT_TIMER_MS = 1000;
/** The type of the add-on's own resources. */
const SCOPE = 'botnode';
/** The resources whose callbacks others cause. */
const PASSIVE = /^(?:\w+SERVERWRAP|SIGNALWRAP|UDPWRAP|FSEVENTWRAP|STATWATCHER)$/;
/** Those of Node.js that call back when an operation has ended. Any type of a package is taken for one too. */
const OPERATIONS = /^(?:FSREQCALLBACK|GETADDRINFOREQWRAP|QUERYWRAP|\w+CONNECTWRAP|PROCESSWRAP|WORKER)$/;
/** Those that only carry a context, or have run by the next turn of the event loop. */
const NO_OPERATIONS = /^(?:botnode|TickObject|Microtask|UNDICI_\w+)$/;
const NODE_TYPES = /** @type {any} */ (hooks).asyncWrapProviders ?? {};

/** @type {Set<Work>} */
const watched = new Set();
/** @type {WeakMap<object, Work>} */
const owners = new WeakMap();
/** @type {WeakMap<object, PromiseRecord>} */
const records = new WeakMap();
/** @type {WeakSet<object>} the resources whose callbacks are input or output */
const inputs = new WeakSet();
/** @type {PromiseRecord | undefined} the last promise that the running callback has made */
let newest;
/** @type {PromiseRecord | undefined} the promise for which the running callback calls the `then` of another */
let resolving;
/** @type {(() => void) | undefined} */
let removeHooks;

class Work {
  /** @type {Set<PromiseRecord>} the awaits and thens that haven't gone on */
  continuations = new Set();
  /** @type {Set<any>} the operations and short timers that haven't called back, and sockets without an answer */
  operations = new Set();
  /** How many requests to the node haven't ended. */
  requests = 0;
  /**
   * When it last began or ended an operation, or made or continued a promise. A timer alone is no activity: MongoDB's
   * pool sets one every 100 ms, for ever.
   */
  lastActiveAt = performance.now();
  /** When it last had a callback for input or output. */
  lastInputAt = -Infinity;

  /** @param {() => void} [onCallback] is called before each of its callbacks */
  constructor(onCallback = () => {}) {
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
    process.nextTick(() => owners.delete(resource)); // the main script's resource also stands for "no callback"
  }

  /** Reports whether nothing is left of it. It is false where that can't be seen. */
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

  stop() {
    watched.delete(this);
    this.continuations.clear();
    this.operations.clear();
    if (watched.size > 0) return;
    removeHooks?.();
    removeHooks = undefined;
    newest = undefined;
    resolving = undefined;
  }
}

/** @returns {any} */
function runningResource() {
  const resource = /** @type {any} */ (hooks.executionAsyncResource());
  return resource.constructor?.name === 'ReusedHandle' ? resource.handle : resource; // a socket of an http.Agent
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
 * @param {Promise<unknown>} promise
 * @param {Promise<unknown>} [parent]
 */
function notePromise(promise, parent) {
  const work = currentWork();
  if (!work) return;
  const record = new PromiseRecord(Boolean(parent));
  record.parent = parent && records.get(parent);
  record.previous = newest;
  record.resolves = resolving;
  newest = record;
  work.lastActiveAt = performance.now();
  owners.set(promise, work);
  records.set(promise, record);
  if (parent) work.continuations.add(record);
}

/** @param {Promise<unknown>} promise */
function noteSettled(promise) {
  const record = records.get(promise);
  if (!record) return;
  record.settled = true;
  owners.get(promise)?.continuations.delete(record);
  // The program's function `sleep` may be async, so that a loop awaits another promise than that of the timer.
  record.sleep ??= records.get(runningResource())?.parent?.sleep;
}

/**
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
    if (OPERATIONS.test(type) || !(type in NODE_TYPES)) work.operations.add(resource);
  }
}

function noteCallback() {
  const resource = runningResource();
  const record = records.get(resource);
  newest = undefined;
  resolving = record && (record.called || !record.continues) ? record : undefined;
  if (record) record.called = true;
  const work = currentWork();
  if (!work) return;
  work.operations.delete(resource);
  if (record) work.continuations.delete(record);
  if (record?.parent?.sleep?.inBackground) {
    owners.delete(resource); // the later rounds of a loop are no part of the start
    return;
  }
  if (inputs.has(resource)) work.lastInputAt = performance.now();
  const isImmediate = Boolean(resource._onImmediate);
  if (record || isImmediate || inputs.has(resource)) work.lastActiveAt = performance.now();
  work.onCallback();
}

/** @param {any} socket */
function noteWrite(socket) {
  const handle = socket._handle;
  if (!handle || socket._isStdio) return;
  const work = currentWork();
  // The link and the gateway don't answer, and requests are counted.
  const toNode = socket.remotePort === nodePort && socket.remoteAddress === '127.0.0.1';
  if (!work || toNode) {
    owners.delete(handle);
    return;
  }
  owners.set(handle, work);
  inputs.add(handle);
  work.operations.add(handle);
  work.lastActiveAt = performance.now();
}

/** Returns a function that removes the hooks again. */
function addHooks() {
  const { promiseHooks } = require('node:v8');
  const stopPromises = promiseHooks.createHook({ init: notePromise, settled: noteSettled });
  const resources = hooks.createHook({ init: noteResource, before: noteCallback }).enable();
  const sockets = /** @type {any} */ (Socket.prototype);
  const write = sockets.write;
  /** @this {Socket} */
  function watchedWrite(/** @type {unknown[]} */ ...args) {
    noteWrite(this);
    return write.apply(this, args);
  }
  sockets.write = watchedWrite;
  return () => {
    stopPromises();
    resources.disable();
    if (sockets.write === watchedWrite) sockets.write = write; // unless a package has wrapped it meanwhile
  };
}

module.exports = { Work, currentWork, newestPromise, outsideWork };
