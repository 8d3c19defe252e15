// Decides when the program has loaded: when it has finished the work that it begins at its start, such as reading its
// settings from a database. The botnode node sends no events before that, since they would meet a bot that isn't ready.
//
// The program has loaded when that work has had no request, query, file operation or short pause under way for
// QUIET_MS. What a ready listener awaits counts up to the load timeout, and all else for PATIENCE_MS after that.
'use strict';

const { clearTimeout, setImmediate, setTimeout } = require('node:timers');
const { Work, outsideWork } = require('./work.cjs');

/** How long the work has to be silent for the program to count as loaded. */
const QUIET_MS = 300;
/** How long something counts that may never end: a query without an answer, or work that no ready listener awaits. */
const PATIENCE_MS = 5000;
const POLL_MS = 20;
/** About how long a login at Discord takes. */
const DISCORD_LOGIN_MS = 1000;
/** How long a process is watched if it doesn't load discord.js, such as a script that the program runs. */
const LIBRARY_MS = 5000;
/** How long a process is watched if it doesn't log in, such as a sharding manager. */
const LOGIN_MS = 60_000;

/** What the log says of each way in which the wait can end before the program has loaded. */
const EARLY_ENDS = {
  timeout: "it hasn't finished, and the setting worker_load_timeout has ended the wait",
  patience: "it hasn't finished, and the limit of 5 s for work that no ready listener awaits has ended the wait",
  // Work that keeps sleeping may be a periodic job.
  sleeps: 'it may not have finished, since the limit of 2 s for all its sleeps together has ended the wait',
};

/** @type {Start | undefined} is undefined while no start is being watched */
let start;

/**
 * Returns a pending operation that isn't too old to count.
 * @param {Work} work
 * @param {number} now
 */
function findAwaited(work, now) {
  for (const operation of work.pending()) {
    if (now - operation.askedAt < PATIENCE_MS) return operation;
  }
  return undefined;
}

/** The program's start, while it is being watched. */
class Start {
  /** The work that the ready listeners have begun, and the work that the rest of the program has. */
  listeners = new Work();
  rest = new Work();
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

  /** Reports whether the program waits for an answer or a short timer, or has just had an answer. */
  isAtWork() {
    const now = performance.now();
    return Boolean(findAwaited(this.rest, now)) || now - this.rest.lastInputAt < POLL_MS;
  }

  /** Stops watching the start and frees its memory, unless whenLoaded is waiting. */
  stopUnlessAwaited() {
    if (this.waiters > 0) return;
    clearTimeout(this.#timer);
    this.listeners.stop();
    this.rest.stop();
    start = undefined;
  }
}

/** One wait for the program to load. */
class Wait {
  /** @type {Map<string, number>} how many milliseconds the wait has lasted for each of its reasons */
  reasons = new Map();
  /** One of EARLY_ENDS, if the program was still at work when goesOn ended the wait. */
  earlyEnd = '';
  #reason = 'its own code';
  #checkedAt = performance.now();
  /** When a ready listener was last found at work. */
  #listenerWorkedAt = this.#checkedAt;

  /**
   * Reports whether the program is still loading.
   * @param {Start} awaited
   * @param {boolean} isListening a ready listener hasn't returned yet
   */
  goesOn({ listeners, rest }, isListening) {
    const now = performance.now();
    const listenerWorks = isListening && (this.#isBusy(listeners, now) || this.#awaitsUnseenWork(listeners, now));
    if (listenerWorks) {
      this.#listenerWorkedAt = now;
    } else if (!this.#isBusy(listeners, now) && !this.#isBusy(rest, now)) {
      const listenerSleeps = isListening && !listeners.awaitsEvent && listeners.sleepsTooLong();
      if (listenerSleeps || listeners.hasSleptTooOften || rest.hasSleptTooOften) this.earlyEnd = EARLY_ENDS.sleeps;
      return false;
    } else if (now - this.#listenerWorkedAt >= PATIENCE_MS) {
      this.earlyEnd = EARLY_ENDS.patience;
      return false;
    }
    this.reasons.set(this.#reason, (this.reasons.get(this.#reason) ?? 0) + now - this.#checkedAt);
    this.#checkedAt = now;
    return true;
  }

  /**
   * @param {Work} work
   * @param {number} now
   */
  #isBusy(work, now) {
    const awaited = findAwaited(work, now);
    if (awaited) {
      this.#reason = awaited.what;
      return true;
    }
    const silentSince = work.isIdle() ? work.lastInputAt : work.lastActiveAt;
    return now - silentSince < QUIET_MS;
  }

  /**
   * Reports whether a listener that hasn't returned may be waiting for work that no hook shows, such as a thread's.
   * @param {Work} listeners
   * @param {number} now
   */
  #awaitsUnseenWork(listeners, now) {
    if (listeners.mayNeverEnd() || now - listeners.lastActiveAt >= PATIENCE_MS) return false;
    this.#reason = "a ready listener that hasn't returned";
    return true;
  }
}

/** Makes all that the running code goes on to do a part of the start, and watches the start for ms from now. */
function watchStart(ms = LOGIN_MS) {
  start ??= new Start();
  start.watchFor(ms);
  start.rest.includeCaller();
}

/**
 * Is called before the program's first line, since the program may begin to load its data before it imports discord.js.
 */
function watchProgram() {
  watchStart(LIBRARY_MS);
}

/**
 * Waits while the program is at work after it has called login, for as long as a login at Discord would take. A login
 * at the node is much quicker, and a program that adds its ready listener only after some imports would miss the event.
 */
async function waitAsForDiscord() {
  // The polls are counted, and not the time: a login at Discord doesn't get on either while the event loop is blocked.
  for (let polls = 0; polls < DISCORD_LOGIN_MS / POLL_MS && start?.isAtWork(); polls++) {
    await new Promise((resolve) => setTimeout(() => setImmediate(resolve), POLL_MS));
  }
}

/**
 * Calls the ready listeners as a part of the start. The caller has to call whenLoaded afterwards.
 * @param {() => void} callListeners
 */
function runStart(callListeners) {
  start ??= new Start();
  start.watchFor(LOGIN_MS);
  start.listeners.run(callListeners);
}

/**
 * Runs code as a part of the start. If the start is over, it just runs the code.
 * @template T
 * @param {() => T} code
 */
function joinStart(code) {
  return start ? start.listeners.run(code) : code();
}

/**
 * Calls back when the program has loaded, or after timeoutMs.
 * @param {object} options
 * @param {number} options.timeoutMs
 * @param {() => boolean} options.isListening reports whether a ready listener hasn't returned
 * @param {() => void} options.onBusy is called first, unless the program has loaded already
 * @param {(reasons: Map<string, number>, earlyEnd: string) => void} loaded gets the milliseconds for each reason, and
 *   one of EARLY_ENDS or ''
 */
function whenLoaded({ timeoutMs, isListening, onBusy }, loaded) {
  const awaited = (start ??= new Start());
  const deadline = performance.now() + timeoutMs;
  const wait = new Wait();
  awaited.waiters++;
  const check = (first = false) => {
    const isLoading = wait.goesOn(awaited, isListening());
    if (isLoading && performance.now() < deadline) {
      if (first) onBusy();
      // Timers run before input is read. After a blocked event loop, a check in the timer itself would mistake the
      // unread input for silence. setImmediate runs after the input.
      setTimeout(() => setImmediate(check), POLL_MS).unref();
      return;
    }
    awaited.waiters--;
    awaited.stopUnlessAwaited();
    loaded(wait.reasons, isLoading ? EARLY_ENDS.timeout : wait.earlyEnd);
  };
  outsideWork(() => setImmediate(check, true));
}

module.exports = { joinStart, runStart, waitAsForDiscord, watchProgram, watchStart, whenLoaded };
