// Decides when the program has loaded: when its own files await nothing and have no timer pending, its requests and
// queries have ended, and whatever else it has begun has been silent for QUIET_MS. Waits for events, and the sleeps
// that sleeps.cjs puts in the background, don't count.
'use strict';

const { clearTimeout, setImmediate, setTimeout } = require('node:timers');
const { Sleeps } = require('./sleeps.cjs');
const { forgetSources } = require('./source.cjs');
const { Stack } = require('./stacks.cjs');
const { Work, currentWork, newestPromise, outsideWork } = require('./work.cjs');

/** @typedef {import('./promises.cjs').PromiseRecord} PromiseRecord */

const QUIET_MS = 300;
/** How long something counts that may be a load, or may never end: a query without an answer, an unknown await. */
const DOUBT_MS = 3000;
const POLL_MS = 20;
/** How long a process is watched that doesn't load discord.js, such as a script of the program. */
const LIBRARY_MS = 5000;
/** How long a process is watched that doesn't log in, such as a sharding manager. */
const LOGIN_MS = 60_000;
/** How many frames lead from the hook, through a collector's constructor, to the program. */
const DEPTH = 20;
/** How many promises a call such as events.once makes, at most, before it adds its listener. */
const MAX_WRAPPERS = 4;
/** The callback of a timer that limits the time of other work. The promise around it is no sleep. */
const TIME_LIMIT = /\brej(?:ect)?\b|Error\b/;

/** @type {Start | undefined} */
let start;

class Start {
  work = new Work();
  sleeps = new Sleeps();
  /** A listener may never return, since something awaits an event or sleeps in the background. */
  mayNeverReturn = false;
  /** How many calls of whenLoaded haven't ended. */
  waiters = 0;
  /** @type {NodeJS.Timeout | undefined} */
  #timer;

  /** @param {number} ms how long from now it is watched, unless whenLoaded is called */
  watchFor(ms) {
    clearTimeout(this.#timer);
    this.#timer = outsideWork(() => setTimeout(() => this.stopUnlessAwaited(), ms).unref());
  }

  /**
   * @param {boolean} listening a ready listener hasn't returned
   * @param {number} deadline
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
    // The listener may be a package's, whose awaits aren't counted.
    if (listening && !this.mayNeverReturn) return true;
    const silentSince = work.isIdle() ? work.lastInputAt : work.lastActiveAt;
    return now - silentSince < QUIET_MS;
  }

  /**
   * Reports whether the program waits here for something that may be a load.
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
    // Reading the source takes time, which most awaits are spared.
    const outlastsStart = sleep ? sleep.dueAt > deadline : age >= QUIET_MS && continuation.neverGoesOn();
    if (outlastsStart) this.mayNeverReturn = true;
    return !outlastsStart;
  }

  stopUnlessAwaited() {
    if (this.waiters > 0) return;
    clearTimeout(this.#timer);
    this.work.stop();
    forgetSources();
    start = undefined;
  }
}

/**
 * Returns the promises that calls on the stack have just made, and are about to return to the program.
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

/** @param {Stack} stack reports whether it is in the function that was given to `new Promise` */
function inExecutor(stack) {
  return stack.frames.some((frame) => frame.source === 'engine' && frame.name === 'Promise');
}

/**
 * Reports whether that function has itself called the add-on. TypeScript's __awaiter runs whole functions in one.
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

/** Makes all that the running code goes on to do a part of the start. */
function watchStart(ms = LOGIN_MS) {
  start ??= new Start();
  start.watchFor(ms);
  start.work.includeCaller();
}

/** Is called before the program's first line, since it may begin a load before it loads discord.js. */
function watchProgram() {
  watchStart(LIBRARY_MS);
}

/**
 * Calls the ready listeners as a part of the start. whenLoaded has to follow.
 * @param {() => void} callListeners
 */
function runStart(callListeners) {
  start ??= new Start();
  start.watchFor(LOGIN_MS);
  start.mayNeverReturn = false;
  start.work.run(callListeners);
}

/**
 * Runs code as a part of the start, unless that is over.
 * @template T
 * @param {() => T} code
 */
function joinStart(code) {
  return start ? start.work.run(code) : code();
}

/**
 * Sets a timer of the program's own files or of a package for sleeping, and notes it if the program is starting.
 * @param {() => import('./types.cjs').Timer} set
 * @param {unknown} ms
 * @param {Function} [callback] the timer of a promise has none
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

/** Is called when a listener is added to a client or a collector. */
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
      // Timers run before input is read. After a blocked event loop, that would look like silence.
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
