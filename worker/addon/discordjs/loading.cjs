// Decides when the program has loaded: when its own files await nothing and have no timer pending, its requests have
// ended, and whatever else it has begun has been silent for QUIET_MS. Waits for events, and the sleeps that sleeps.cjs
// puts in the background, don't count.
'use strict';

const { clearTimeout, setImmediate, setTimeout } = require('node:timers');
const { Sleeps } = require('./sleeps.cjs');
const { Stack } = require('./stacks.cjs');
const { Work, currentWork, newestPromise, outsideWork } = require('./work.cjs');

/** @typedef {import('./promises.cjs').PromiseRecord} PromiseRecord */

const QUIET_MS = 300;
const POLL_MS = 20;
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
  timer = outsideWork(() => setTimeout(() => this.stopUnlessAwaited(), LOGIN_MS).unref());

  /**
   * @param {boolean} listening a ready listener hasn't returned
   * @param {number} deadline
   */
  isLoading(listening, deadline) {
    const { work } = this;
    const sleeps = this.sleeps.pending();
    if (work.requests > 0 || sleeps.some((sleep) => sleep.dueAt <= deadline)) return true;
    // The listener may be a package's, whose awaits aren't counted.
    if (listening && !this.mayNeverReturn && sleeps.length === 0) return true;
    for (const continuation of work.continuations) {
      if (awaitsLoad(continuation, deadline)) return true;
    }
    const silentSince = work.isIdle() ? work.lastInputAt : work.lastActiveAt;
    return performance.now() - silentSince < QUIET_MS;
  }

  stopUnlessAwaited() {
    if (this.waiters > 0) return;
    clearTimeout(this.timer);
    this.work.stop();
    start = undefined;
  }
}

/**
 * Reports whether the program waits here for something that may be a load.
 * @param {PromiseRecord} continuation
 * @param {number} deadline
 */
function awaitsLoad(continuation, deadline) {
  const { parent } = continuation;
  const sleep = parent?.sleep;
  const sleepsTooLong = Boolean(sleep && (sleep.inBackground || sleep.dueAt > deadline));
  if (sleepsTooLong || parent?.awaitsEvent) return false;
  return continuation.isOfProgram() && !parent?.isDerived() && !continuation.hasLostRace();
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

/** Returns the start, if the running code is a part of it. */
function currentStart() {
  return start && currentWork() === start.work ? start : undefined;
}

/** Makes all that the running code goes on to do a part of the start. */
function watchStart() {
  start ??= new Start();
  start.timer.refresh();
  start.work.includeCaller();
}

/**
 * Calls the ready listeners as a part of the start. whenLoaded has to follow.
 * @param {() => void} callListeners
 */
function runStart(callListeners) {
  start ??= new Start();
  start.timer.refresh();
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
 * Sets a timer of the program's own files, and notes it if the program is starting.
 * @param {() => import('./timers.cjs').Timer} set
 * @param {unknown} ms
 * @param {Function} [callback] the timer of a promise has none
 */
function setSleep(set, ms, callback) {
  const starting = currentStart();
  if (!starting) return set();
  const stack = new Stack(DEPTH);
  const sleep = starting.sleeps.add(Number(ms) || 0, stack.places);
  const resolves = !callback || (inExecutor(stack) && !TIME_LIMIT.test(String(callback)));
  for (const record of resolves ? promisesUnder(stack) : []) {
    record.sleep = sleep;
    if (sleep.inBackground) starting.mayNeverReturn = true;
  }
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

module.exports = { joinStart, noteListener, runStart, setSleep, watchStart, whenLoaded };
