// Hooks setTimeout, setInterval and their forms with promises, and sorts the program's timers into three kinds:
//
// A timer that an event has set, such as one that ends a poll, is counted: at a deploy, the old process stays for
// those. A timer that no event has set is a job, such as an hourly announcement, which jobs.cjs reports and pauses.
// The timers with which packages keep their connections and caches are left alone.
'use strict';

const path = require('node:path');
const timers = require('node:timers');
const promises = require('node:timers/promises');
const { caller, isProgram } = require('./caller.cjs');
// events.cjs must take the original setTimeout before it is hooked.
const { cause, current, inEvent } = require('./events.cjs');
const { reportJob, runJob } = require('./jobs.cjs');
const { notePause } = require('./work.cjs');

/** @typedef {import('./types.cjs').Timer} Timer */
/**
 * Where a timer comes from. If it is no job, an event has set it.
 * @typedef {{ file: string, job: boolean, repeats: boolean }} Origin
 */

/** The packages whose timers run the program's jobs. */
const SCHEDULERS = /\/node_modules\/[^/]*(?:cron|schedule|agenda|bree|giveaways|long-timeout|set-interval)/;
/**
 * The schedulers that have one timer for all their jobs. Even if an event sets that timer, it may run any job.
 * long-timeout is what node-schedule uses.
 */
const SHARED = /\/node_modules\/[^/]*(?:long-timeout|agenda|giveaways)/;
/**
 * The timeout of requests to the botnode node, which in effect is none. Nobody else uses this number, so those timers
 * are recognised without the cost of a stack.
 */
const NEVER_MS = 2 ** 31 - 17;
/** How soon a timer has to be due for a drain to wait for it. */
const LONGEST_TIMER_MS = 10_000;
/** How many frames of a stack are needed to get from the function caller to the code that sets a timer. */
const DEPTH = 5;

/**
 * The callbacks of timers that are left alone. Remembering them spares a stack for each: undici sets a timer after
 * every request.
 * @type {WeakSet<Function>}
 */
const foreign = new WeakSet();
/**
 * The callbacks of jobs. A job that sets its own next timer from the callback of a pooled connection has lost its
 * context, and is recognised by this.
 * @type {WeakSet<Function>}
 */
const ticks = new WeakSet();
/** @type {Set<string>} the files of the SHARED schedulers that have a job */
const sharing = new Set();
/**
 * The timers that events have set, including some that have ended. dueAt is by performance.now().
 * @type {Map<Timer, { event?: import('./events.cjs').RunningEvent, dueAt: number }>}
 */
const begun = new Map();
/** The size of `begun` above which the timers that have ended are removed from it. */
let sweepAt = 0;

/** Returns how many of the timers that events have set are pending, and forgets the others. */
function countTimers() {
  for (const timer of begun.keys()) {
    if (timer._destroyed) begun.delete(timer);
  }
  sweepAt = 2 * begun.size;
  return begun.size;
}

/** Returns in how many milliseconds the last of the timers that a drain waits for is due, or 0 if there is none. */
function timersDueIn() {
  const now = performance.now();
  let last = 0;
  countTimers();
  for (const { event, dueAt } of begun.values()) {
    // The node decides by itself how long it waits for an open event. A timer that is overdue has yet to run.
    if (!event?.open && Math.abs(dueAt - now) <= LONGEST_TIMER_MS) last = Math.max(last, Math.ceil(dueAt - now), 1);
  }
  return last;
}

/**
 * Returns the origin of the timer that is being set, or undefined if the timer is to be left alone.
 * @param {any[]} args
 * @param {boolean} repeats
 * @returns {Origin | undefined}
 */
function findOrigin(args, repeats) {
  const callback = args[0];
  if (args[1] === NEVER_MS || foreign.has(callback)) return undefined;
  const file = caller(DEPTH);
  const own = isProgram(file);
  if (!own && !SCHEDULERS.test(file)) {
    if (typeof callback === 'function') foreign.add(callback);
    return undefined;
  }
  if (inEvent()) return { file, repeats, job: sharing.has(file) };
  const isTimeoutOfInput = own && !repeats && cause() === 'input' && !ticks.has(callback);
  if (isTimeoutOfInput) return undefined; // it belongs to one request to the program's server, for example
  if (SHARED.test(file)) sharing.add(file);
  return { file, repeats, job: true };
}

/**
 * Reports a timer that is a job, or counts one that an event has set. Returns the timer.
 * @param {Timer} timer
 * @param {unknown} ms
 * @param {Origin} origin
 */
function note(timer, ms, { file, job, repeats }) {
  if (!repeats && isProgram(file)) notePause(timer, ms, path.basename(file));
  const dueAt = repeats ? Infinity : performance.now() + (Number(ms) || 0);
  if (job) reportJob(file, repeats ? undefined : timer);
  else if (begun.set(timer, { event: current(), dueAt }).size > sweepAt) countTimers();
  return timer;
}

/**
 * Wraps the callback of an event's timer, which then counts as pending until its promise has settled.
 * @param {Function} callback
 * @returns {(this: Timer, ...args: unknown[]) => void}
 */
function countWork(callback) {
  return function due(...args) {
    const result = callback.apply(this, args);
    if (!(result instanceof Promise)) return;
    const work = { _destroyed: false };
    begun.set(work, { event: current(), dueAt: performance.now() });
    result.finally(() => { work._destroyed = true; }); // a rejection stays unhandled, through the new promise
  };
}

/**
 * A replacement for one of the functions that set timers. It gets the original function as `set`.
 * @typedef {(set: Function, args: any[], origin: Origin) => unknown} Setter
 */

/**
 * Replaces setTimeout and setInterval.
 * @type {Setter}
 */
function setCallback(set, [callback, ...rest], origin) {
  if (typeof callback !== 'function') return set(callback, ...rest);
  if (!origin.job) return note(set(origin.repeats ? callback : countWork(callback), ...rest), rest[0], origin);
  ticks.add(callback);
  const due = (/** @type {unknown[]} */ ...args) => runJob(timer, (late) => {
    const cleared = late && !timer._onTimeout; // the program has cleared the timer during the pause
    if (!cleared) callback.apply(timer, args);
  });
  /** @type {any} */
  const timer = set(due, ...rest);
  return note(timer, rest[0], origin);
}

/**
 * Waits until a job may go on, which is at once unless the process is paused.
 * @param {Timer} timer
 * @returns {Promise<boolean>} whether a pause has held the job
 */
function turn(timer) {
  return new Promise((resolve) => runJob(timer, resolve));
}

/**
 * Replaces the setTimeout of node:timers/promises, and scheduler.wait.
 * @type {(...args: Parameters<Setter>) => Promise<unknown>}
 */
async function sleep(set, args, origin) {
  const timer = { _destroyed: false, isSleep: true };
  note(timer, args[0], origin);
  try {
    const value = await set(...args);
    if (origin.job) await turn(timer);
    return value;
  } finally {
    timer._destroyed = true;
  }
}

/**
 * Replaces the setInterval of node:timers/promises.
 * @type {Setter}
 */
async function* iterate(set, args, origin) {
  const timer = note({ _destroyed: false }, args[0], origin);
  try {
    for (;;) {
      for await (const value of set(...args)) {
        const late = origin.job && await turn(timer);
        yield value;
        if (late) break; // a new interval is begun, since the old one would make up for each missed tick
      }
    }
  } finally {
    timer._destroyed = true;
  }
}

/**
 * Replaces owner[name] with a function that hands the program's timers to a setter.
 * @param {any} owner
 * @param {string} name
 * @param {Setter} setter
 */
function hook(owner, name, setter) {
  // A proxy keeps the function's properties, which util.promisify reads.
  owner[name] = new Proxy(owner[name], {
    apply(set, self, args) {
      const origin = findOrigin(args, name === 'setInterval');
      return origin ? setter(set.bind(self), args, origin) : Reflect.apply(set, self, args);
    },
  });
}

function watchTimers() {
  for (const owner of [globalThis, timers]) {
    hook(owner, 'setTimeout', setCallback);
    hook(owner, 'setInterval', setCallback);
  }
  hook(promises, 'setTimeout', sleep);
  hook(promises, 'setInterval', iterate);
  if (promises.scheduler) hook(promises.scheduler, 'wait', sleep);
}

module.exports = { NEVER_MS, countTimers, timersDueIn, watchTimers };
