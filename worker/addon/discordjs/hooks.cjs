// The hooks that record, for each Work of work.cjs, the promises, timers and operations that it begins and ends.
'use strict';

const hooks = require('node:async_hooks');
const { Socket } = require('node:net');
const { contexts, currentContext, runIn, runningResource, watched } = require('./contexts.cjs');
const { nodePort } = require('./environment.cjs');

/** The resources whose callbacks are caused from outside, such as a server's. They belong to no work. */
const PASSIVE = /^(?:\w+SERVERWRAP|SIGNALWRAP|UDPWRAP|FSEVENTWRAP|STATWATCHER)$/;
/** The resources that only carry a context, or that have run by the next turn of the event loop. */
const NO_OPERATIONS = /^(?:botnode|TickObject|Microtask|UNDICI_\w+)$/;
/** Has the types of all resources of Node.js itself as its keys. Any other type is an operation of a package. */
const NODE_TYPES = /** @type {any} */ (hooks).asyncWrapProviders ?? {};
/** @type {Record<string, string>} names for the log of the operations of Node.js that call back when they have ended */
const OPERATIONS = {
  FSREQCALLBACK: 'file operations',
  FSREQPROMISE: 'file operations',
  GETADDRINFOREQWRAP: 'name lookups',
  QUERYWRAP: 'name lookups',
  TCPCONNECTWRAP: 'new connections',
  PIPECONNECTWRAP: 'new connections',
};

/** The blocking commands of Redis's protocol, and how much of a write is searched for one. */
const BLOCKING_REDIS = /^\*\d+\r\n\$\d+\r\n(?:B(?:[LRZ]M?POP\w*|LMOVE)|XREAD(?:GROUP)?\r\n.*\nBLOCK)\r\n/is;
const COMMAND_LENGTH = 300;

/** @type {WeakSet<object>} the sockets that were written to while another work may have waited for an answer */
const sharedSockets = new WeakSet();

/**
 * Is called for each new promise.
 * @param {Promise<unknown>} promise
 * @param {Promise<unknown>} [parent] the promise that it waits for, if an `await` or a `then` has made it
 */
function notePromise(promise, parent) {
  const running = currentContext();
  if (!running) return;
  const { work, pausedMs } = running;
  /** @type {import('./contexts.cjs').Context} */
  const context = { work, kind: 'promise', pausedMs, parent: parent && contexts.get(parent) };
  contexts.set(promise, context);
  if (parent) work.continuations.add(context);
  if (pausedMs <= work.pausesMs) work.lastActiveAt = performance.now();
}

/**
 * Is called for each promise that settles.
 * @param {Promise<unknown>} promise
 */
function noteSettled(promise) {
  const context = contexts.get(promise);
  if (!context) return;
  context.work.continuations.delete(context);
  context.parent = undefined; // or a promise that the program keeps would keep the contexts of all its parents alive
  // What awaits a sleep has paused for as long as the sleep's timer. The callbacks of a socket pass nothing on, since
  // they answer all users of that socket.
  const running = currentContext();
  if (running?.kind === 'timer' || running?.kind === 'promise') {
    context.pausedMs = Math.max(context.pausedMs, running.pausedMs);
  }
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
  const running = currentContext();
  if (!running || PASSIVE.test(type)) return;
  const { work } = running;
  work.onResource(type, resource);
  if (type === 'Timeout') {
    const pausedMs = resource._repeat ? Infinity : running.pausedMs + resource._idleTimeout;
    contexts.set(resource, { work, kind: 'timer', pausedMs });
    return;
  }
  const isInput = type !== 'Immediate' && !NO_OPERATIONS.test(type);
  contexts.set(resource, { work, kind: isInput ? 'input' : 'other', pausedMs: running.pausedMs });
  if (running.pausedMs > work.pausesMs || NO_OPERATIONS.test(type)) return;
  work.lastActiveAt = performance.now();
  if (type === 'Immediate') {
    work.operations.set(resource, { what: type, askedAt: -Infinity });
  } else if (type in OPERATIONS || !(type in NODE_TYPES)) {
    work.operations.set(resource, { what: OPERATIONS[type] ?? type, askedAt: performance.now() });
  }
}

/** Is called before each asynchronous callback. */
function noteCallback() {
  const resource = runningResource();
  if (sharedSockets.delete(resource)) {
    for (const work of watched) {
      if (work.operations.delete(resource)) work.onCallback();
    }
  }
  const context = currentContext();
  if (!context) return;
  const { work } = context;
  work.operations.delete(resource);
  work.continuations.delete(context);
  work.onCallback();
  const wasInForeground = context.pausedMs <= work.pausesMs;
  context.pausedMs = Math.max(context.pausedMs, context.parent?.pausedMs ?? 0);
  if (context.pausedMs > work.pausesMs) {
    work.hasGoneIntoBackground ||= wasInForeground; // and not the code of an interval, which nothing awaits
  } else if (context.kind === 'promise' || context.kind === 'input') {
    work.lastActiveAt = performance.now();
    if (context.kind === 'input') work.lastInputAt = work.lastActiveAt;
  }
}

/**
 * Reports whether a write asks a server to answer only when something happens, as the reader of a queue does.
 * @param {unknown} data
 */
function isBlockingRead(data) {
  if (Buffer.isBuffer(data) && data.includes('maxAwaitTimeMS')) return true; // of MongoDB
  if (typeof data === 'string') return BLOCKING_REDIS.test(data.slice(0, COMMAND_LENGTH));
  return Buffer.isBuffer(data) && BLOCKING_REDIS.test(data.toString('latin1', 0, COMMAND_LENGTH));
}

/**
 * Returns the operation that waits for the answer to a write. The pipe to a child process gets its answer through
 * another pipe.
 * @param {Socket} socket
 * @param {unknown} data
 * @returns {import('./contexts.cjs').Operation}
 */
function awaitAnswer(socket, data) {
  const isQuery = socket.readable && !isBlockingRead(data);
  const what = socket.remotePort ? `answers from port ${socket.remotePort}` : 'answers on a socket';
  return { what, askedAt: isQuery ? performance.now() : -Infinity };
}

/**
 * Is called for each write to a socket. The socket then belongs to the current work, which waits for an answer on it.
 * @param {any} socket
 * @param {unknown} data
 */
function noteWrite(socket, data) {
  const handle = socket._handle;
  if (!handle || socket._isStdio) return;
  const running = currentContext();
  const earlier = contexts.get(handle)?.work;
  if (earlier !== running?.work && earlier?.operations.has(handle)) sharedSockets.add(handle);
  // The link and the gateway of the botnode node send no answers, and requests to it go through asRequest.
  const toNode = socket.remotePort === nodePort && socket.remoteAddress === '127.0.0.1';
  if (!running || toNode) {
    contexts.delete(handle);
    return;
  }
  const { work, pausedMs } = running;
  contexts.set(handle, { work, kind: 'input', pausedMs });
  if (pausedMs > work.pausesMs || work.operations.has(handle)) return;
  work.lastActiveAt = performance.now();
  const operation = awaitAnswer(socket, data);
  work.operations.set(handle, operation);
  if (socket.connecting) socket.once('connect', () => Object.assign(operation, awaitAnswer(socket, data)));
}

/** Turns the hooks on, and returns a function that removes them again. */
function addHooks() {
  const { promiseHooks } = require('node:v8');
  const stopPromises = promiseHooks.createHook({ init: notePromise, settled: noteSettled });
  const resources = hooks.createHook({ init: noteResource, before: noteCallback }).enable();
  const sockets = /** @type {any} */ (Socket.prototype);
  const write = sockets.write;
  /** @this {Socket} */
  function watchedWrite(/** @type {unknown[]} */ ...args) {
    noteWrite(this, args[0]);
    return write.apply(this, args);
  }
  sockets.write = watchedWrite;
  // A native module may make resources for its own use when it is loaded, which never call back.
  const dlopen = process.dlopen;
  /** @type {typeof dlopen} */
  const dlopenOutside = (...args) => runIn(undefined, () => dlopen.apply(process, args));
  process.dlopen = dlopenOutside;
  return () => {
    if (process.dlopen === dlopenOutside) process.dlopen = dlopen;
    stopPromises();
    resources.disable();
    if (sockets.write === watchedWrite) sockets.write = write; // unless a package has wrapped it meanwhile
  };
}

module.exports = { addHooks };
