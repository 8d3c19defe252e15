// Knows to which Work of work.cjs the running code belongs. Each promise, timer and operation belongs to the Work in
// whose callback it was made. A socket belongs to the Work that last wrote to it, since a pool shares its sockets.
'use strict';

const hooks = require('node:async_hooks');

/** Bun has the functions of node:async_hooks, but only its AsyncLocalStorage works. So only requests are seen there. */
const CAN_WATCH = !process.versions.bun;
/** How long the timers that lead to some code may last in all. Code that runs later is in the background. */
const PAUSES_MS = 2000;

/**
 * What is known of a promise, a timer, a socket or another resource, and so of the code that its callback runs.
 * @typedef {object} Context
 * @property {WorkState} work
 * @property {'promise' | 'timer' | 'input' | 'other'} kind
 * @property {number} pausedMs how long the timers have lasted that lead to the code
 * @property {Context} [parent] of an `await` or a `then`: the promise that it waits for
 */
/**
 * Something that a work has begun, and that hasn't ended.
 * @typedef {object} Operation
 * @property {string} what names it for the log
 * @property {number} askedAt since when it has no answer, by performance.now(). It is -Infinity if no answer is due,
 *   and Infinity if an answer is sure to come.
 */

/** What the hooks have recorded about a work. */
class WorkState {
  /** @type {Map<any, Operation>} by resource */
  operations = new Map();
  /** @type {Set<Context>} the calls of `await` and `then` that are still waiting */
  continuations = new Set();
  /** @type {Set<any>} the program's timers that lead into the background */
  longTimers = new Set();
  /** After so much sleep, what the work begins is no longer an operation. */
  pausesMs = PAUSES_MS;
  /** The work has begun to wait for an event of Discord. */
  awaitsEvent = false;
  /** Some of the work has awaited a timer, and has gone on in the background. */
  hasGoneIntoBackground = false;
  /** One of longTimers is short, and leads into the background only together with the timers before it. */
  hasSleptTooOften = false;
  /** When the work last began or ended an operation, or made or continued a promise. A timer alone doesn't count. */
  lastActiveAt = performance.now();
  /** When the work last had a callback for input or output. */
  lastInputAt = -Infinity;
  /** Is called before each callback that belongs to the work. */
  onCallback = () => {};
  /** @type {(type: string, resource: any) => void} is called for each new timer, socket, child process and the like */
  onResource = () => {};
  /** @type {(timer: import('./types.cjs').Timer, ms: number) => void} is called for each of longTimers */
  onLongTimer = () => {};
}

/** @type {Set<WorkState>} the works that haven't been stopped */
const watched = new Set();
/** @type {WeakMap<object, Context>} by resource */
const contexts = new WeakMap();
/** @type {hooks.AsyncLocalStorage<Context | undefined>} takes the place of contexts in Bun */
const contextOfBun = new hooks.AsyncLocalStorage();

/**
 * Returns the async resource whose callback is running.
 * @returns {any}
 */
function runningResource() {
  const resource = /** @type {any} */ (hooks.executionAsyncResource());
  // An http.Agent wraps a socket that it reuses.
  return resource.constructor?.name === 'ReusedHandle' ? resource.handle : resource;
}

/** Returns the context of the running code, if that code is a part of a work. */
function currentContext() {
  if (watched.size === 0) return undefined;
  const context = CAN_WATCH ? contexts.get(runningResource()) : contextOfBun.getStore();
  return context && watched.has(context.work) ? context : undefined;
}

/**
 * Runs code in a context, or in none.
 * @template T
 * @param {Context | undefined} context
 * @param {() => T} code
 */
function runIn(context, code) {
  if (!CAN_WATCH) return contextOfBun.run(context, code);
  const scope = new hooks.AsyncResource('botnode');
  if (context) contexts.set(scope, context);
  else contexts.delete(scope);
  return scope.runInAsyncScope(code);
}

module.exports = { CAN_WATCH, PAUSES_MS, WorkState, contexts, currentContext, runIn, runningResource, watched };
