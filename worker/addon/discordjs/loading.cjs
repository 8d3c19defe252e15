// Decides when the program has loaded: when it has finished the work that it begins at its start, such as reading its
// settings from a database. The botnode node sends no events before that, since they would meet a bot that isn't ready.
//
// The program has loaded when its own files await nothing and have no timer pending, its requests and queries have
// ended, and whatever else it has begun has been silent for QUIET_MS. Waits for Discord's events don't count. Neither
// do the sleeps that sleeps.cjs puts in the background, such as those of an endless loop.
'use strict';

const { clearTimeout, setImmediate, setTimeout } = require('node:timers');
const { Sleeps } = require('./sleeps.cjs');
const { forgetSources } = require('./source.cjs');
const { Stack } = require('./stacks.cjs');
const { Work, currentWork, newestPromise, outsideWork } = require('./work.cjs');

/** @typedef {import('./promises.cjs').PromiseRecord} PromiseRecord */

/** How long the program's remaining work has to be silent for the program to count as loaded. */
const QUIET_MS = 300;
/** How long something counts as loading that may also never end: a query without an answer, or an unknown await. */
const DOUBT_MS = 3000;
const POLL_MS = 20;
/** How long a process is watched if it doesn't load discord.js, such as a script that the program runs. */
const LIBRARY_MS = 5000;
/** How long a process is watched if it doesn't log in, such as a sharding manager. */
const LOGIN_MS = 60_000;
/** How many frames of a stack are needed to get from a hook, through a collector's constructor, to the program. */
const DEPTH = 20;
/** How many promises a call such as events.once makes, at most, before it adds its listener. */
const MAX_WRAPPERS = 4;
/** Matches the source of a timer's callback that limits the time of other work. The promise around it is no sleep. */
const TIME_LIMIT = /\brej(?:ect)?\b|Error\b/;

/** @type {Start | undefined} is undefined while no start is being watched */
let start;

/** The program's start, while it is being watched. */
class Start {
  work = new Work({ needsStacks: true });
  sleeps = new Sleeps();
  /** A ready listener may never return, since something awaits an event or sleeps in the background. */
  mayNeverReturn = false;
  /** How many calls of whenLoaded haven't ended. */
  waiters = 0;
  /** @type {NodeJS.Timeout | undefined} */
  #timer;

  /**
   * Watches the start for a time from now. After that the watching stops, unless whenLoaded is waiting.
   * @param {number} ms
   */
  watchFor(ms) {
    clearTimeout(this.#timer);
    this.#timer = outsideWork(() => setTimeout(() => this.stopUnlessAwaited(), ms).unref());
  }

  /**
   * Reports whether the program is still loading.
   * @param {boolean} listening a ready listener hasn't returned yet
   * @param {number} deadline when the wait ends anyway, by performance.now(). What ends later isn't waited for.
   */
  isLoading(listening, deadline) {
    const { work } = this;
    const now = performance.now();
    if (work.requests > 0 || this.sleeps.callsBackBefore(deadline)) return true;
    for (const askedAt of work.unanswered.values()) {
      if (now - askedAt < DOUBT_MS) return true;
    }
    for (const continuation of work.continuations) {
      if (this.#awaitsLoad(continuation, deadline)) return true;
    }
    // A ready listener counts by itself, since it may be a package's, whose awaits aren't counted above.
    if (listening && !this.mayNeverReturn) return true;
    const silentSince = work.isIdle() ? work.lastInputAt : work.lastActiveAt;
    return now - silentSince < QUIET_MS;
  }

  /**
   * Reports whether a pending `await` or `then` is the program's, and waits for something that may be a part of
   * loading.
   * @param {PromiseRecord} continuation
   * @param {number} deadline
   */
  #awaitsLoad(continuation, deadline) {
    const { parent } = continuation;
    const age = performance.now() - continuation.madeAt;
    const sleep = parent?.sleep;
    if (parent?.awaitsEvent || sleep?.inBackground) return false;
    if (!continuation.hasStack) return age < DOUBT_MS;
    if (!continuation.isOfProgram() || parent?.isDerived() || continuation.hasLostRace()) return false;
    // neverGoesOn reads the source, which takes time. So it is asked only about awaits that have lasted for a while.
    const outlastsStart = sleep ? sleep.dueAt > deadline : age >= QUIET_MS && continuation.neverGoesOn();
    if (outlastsStart) this.mayNeverReturn = true;
    return !outlastsStart;
  }

  /** Stops watching the start and frees its memory, unless whenLoaded is waiting. */
  stopUnlessAwaited() {
    if (this.waiters > 0) return;
    clearTimeout(this.#timer);
    this.work.stop();
    forgetSources();
    start = undefined;
  }
}

/**
 * Returns the promises that the calls on a stack have just made, and are about to return to the program.
 * @param {Stack} stack
 */
function promisesUnder(stack) {
  const { places } = stack;
  const found = [];
  let record = newestPromise();
  for (let n = 0; record && n < MAX_WRAPPERS; n++) {
    if (record.sleep || !places.includes(record.stack.places[0])) break;
    found.push(record);
    record = record.previous;
  }
  return found;
}

/**
 * Reports whether a stack is inside an executor, which is the function that was given to `new Promise`.
 * @param {Stack} stack
 */
function inExecutor(stack) {
  return stack.frames.some((frame) => frame.source === 'engine' && frame.name === 'Promise');
}

/**
 * Reports whether an executor has itself called the add-on's hook. Being somewhere inside an executor isn't enough,
 * since TypeScript's __awaiter runs whole async functions in one.
 * @param {Stack} stack
 */
function isCalledByExecutor(stack) {
  const [, second] = stack.frames.filter((frame) => !frame.file.startsWith(__dirname));
  return second?.source === 'engine' && second.name === 'Promise';
}

/** Returns the start, if the running code is a part of it. */
function currentStart() {
  return start && currentWork() === start.work ? start : undefined;
}

/** Makes all that the running code goes on to do a part of the start, and watches the start for ms from now. */
function watchStart(ms = LOGIN_MS) {
  start ??= new Start();
  start.watchFor(ms);
  start.work.includeCaller();
}

/**
 * Is called before the program's first line, since the program may begin to load its data before it imports discord.js.
 */
function watchProgram() {
  watchStart(LIBRARY_MS);
}

/**
 * Calls the ready listeners as a part of the start. The caller has to call whenLoaded afterwards.
 * @param {() => void} callListeners
 */
function runStart(callListeners) {
  start ??= new Start();
  start.watchFor(LOGIN_MS);
  start.mayNeverReturn = false;
  start.work.run(callListeners);
}

/**
 * Runs code as a part of the start. If the start is over, it just runs the code.
 * @template T
 * @param {() => T} code
 */
function joinStart(code) {
  return start ? start.work.run(code) : code();
}

/**
 * Sets a timer for the program's own files, or for a package that sleeps on their behalf. If the program is starting,
 * the timer is noted as a sleep, which may delay the moment at which the program has loaded.
 * @param {() => import('./types.cjs').Timer} set sets the timer
 * @param {unknown} ms
 * @param {Function} [callback] is missing for a timer that only resolves a promise
 */
function setSleep(set, ms, callback) {
  const starting = currentStart();
  if (!starting) return set();
  const stack = new Stack(DEPTH);
  const isInPromise = !callback || isCalledByExecutor(stack);
  if (isInPromise && TIME_LIMIT.test(String(callback))) return set();
  const promises = isInPromise ? promisesUnder(stack) : [];
  const sleep = starting.sleeps.add(Number(ms) || 0, stack, isInPromise ? undefined : callback);
  for (const record of promises) record.sleep = sleep;
  if (isInPromise && sleep.inBackground) starting.mayNeverReturn = true;
  sleep.timer = sleep.inBackground ? outsideWork(set) : set();
  return sleep.timer;
}

/**
 * Is called when a listener is added to a client or a collector. If that happens inside `new Promise` during the start,
 * that promise waits for an event of Discord, and so is no part of loading.
 */
function noteListener() {
  const starting = currentStart();
  if (!starting || !newestPromise()) return;
  const stack = new Stack(DEPTH);
  if (!inExecutor(stack)) return;
  for (const record of promisesUnder(stack)) {
    record.awaitsEvent = true;
    starting.mayNeverReturn = true;
  }
}

/**
 * Calls back when the program has loaded, or after timeoutMs.
 * @param {object} options
 * @param {number} options.timeoutMs
 * @param {() => boolean} options.isListening reports whether a ready listener hasn't returned
 * @param {() => void} options.onBusy is called first, unless the program has loaded already
 * @param {() => void} loaded
 */
function whenLoaded({ timeoutMs, isListening, onBusy }, loaded) {
  const awaited = (start ??= new Start());
  const deadline = performance.now() + timeoutMs;
  awaited.waiters++;
  const check = (first = false) => {
    if (performance.now() < deadline && awaited.isLoading(isListening(), deadline)) {
      if (first) onBusy();
      // Timers run before input is read. After a blocked event loop, a check in the timer itself would mistake the
      // unread input for silence. setImmediate runs after the input.
      setTimeout(() => setImmediate(check), POLL_MS).unref();
      return;
    }
    awaited.waiters--;
    awaited.stopUnlessAwaited();
    loaded();
  };
  outsideWork(() => setImmediate(check, true));
}

module.exports = { joinStart, noteListener, runStart, setSleep, watchProgram, watchStart, whenLoaded };
