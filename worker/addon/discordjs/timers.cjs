// Hooks the timers. Those that an event began are counted, jobs go through jobs.cjs, and the rest is left alone.
'use strict';

const timers = require('node:timers');
const promises = require('node:timers/promises');
const { caller, isProgram } = require('./caller.cjs');
const { cause, inEvent } = require('./events.cjs'); // takes setTimeout before it is hooked
const { reportJob, runJob } = require('./jobs.cjs');
const { setSleep } = require('./loading.cjs');
const { currentWork, outsideWork } = require('./work.cjs');

/** @typedef {import('./types.cjs').Timer} Timer */
/** @typedef {{ file: string, job: boolean, repeats: boolean }} Origin if it is no job, an event began it */

/** Packages whose timers run the program's jobs. Those of other packages keep connections and caches. */
const SCHEDULERS = /\/node_modules\/[^/]*(?:cron|schedule|agenda|bree|giveaways|long-timeout|set-interval)/;
/** Schedulers with one list for all jobs, so that an event may set the timer of any. The first is node-schedule's. */
const SHARED = /\/node_modules\/[^/]*(?:long-timeout|agenda|giveaways)/;
/** Packages that only sleep for their caller: delay, sleep-promise, and the sleep of @sapphire/utilities. */
const SLEEPERS = /\/(?:delay|sleep)[\w-]*(?:\/index|\/build\/\w+)?\.[cm]?js$/;
/** The timeout of requests to the node. Nobody else has this number, so their timers are known without a stack. */
const NEVER_MS = 2 ** 31 - 17;
/** How many frames lead from caller to the code that sets a timer. */
const DEPTH = 5;

/** @type {WeakSet<Function>} the callbacks of other packages. undici sets a timer after each request. */
const foreign = new WeakSet();
/** @type {WeakSet<Function>} the callbacks of jobs. A pool's connection loses the context of one that sets itself. */
const ticks = new WeakSet();
/** @type {Set<string>} the files of SHARED that have a job */
const sharing = new Set();
/** @type {Set<Timer>} the timers that events began, with some that have ended */
const begun = new Set();
let sweepAt = 0;

/** Returns how many of the timers that events began are pending. */
function countTimers() {
  for (const timer of begun) {
    if (timer._destroyed) begun.delete(timer);
  }
  sweepAt = 2 * begun.size;
  return begun.size;
}

/**
 * Returns the origin of the timer that is being set, unless it is to be left alone.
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
  if (own && !repeats && cause() === 'input' && !ticks.has(callback)) return undefined;
  if (SHARED.test(file)) sharing.add(file);
  return { file, repeats, job: true };
}

/**
 * @param {Timer} timer
 * @param {Origin} origin
 */
function note(timer, { file, job, repeats }) {
  if (job) reportJob(file, repeats ? undefined : timer);
  else if (begun.add(timer).size > sweepAt) countTimers();
  return timer;
}

/** @typedef {(set: Function, args: any[], origin: Origin) => unknown} Setter */

/** @type {Setter} */
function setCallback(set, [callback, ...rest], origin) {
  if (!origin.job || typeof callback !== 'function') return note(set(callback, ...rest), origin);
  ticks.add(callback);
  const due = (/** @type {unknown[]} */ ...args) => runJob(timer, (late) => {
    const cleared = late && !timer._onTimeout;
    if (!cleared) callback.apply(timer, args);
  });
  const setDue = () => set(due, ...rest);
  const mayDelayLoad = !origin.repeats && isProgram(origin.file);
  /** @type {any} */
  const timer = mayDelayLoad ? setSleep(setDue, rest[0], callback) : outsideWork(setDue);
  return note(timer, origin);
}

/**
 * Waits until a job may go on.
 * @param {Timer} timer
 * @returns {Promise<boolean>} whether it was held
 */
function turn(timer) {
  return new Promise((resolve) => runJob(timer, resolve));
}

/** @type {(...args: Parameters<Setter>) => Promise<unknown>} */
async function sleep(set, args, origin) {
  const timer = note({ _destroyed: false }, origin);
  setSleep(() => timer, args[0]);
  try {
    const value = await set(...args);
    if (origin.job) await turn(timer);
    return value;
  } finally {
    timer._destroyed = true;
  }
}

/** @type {Setter} */
async function* iterate(set, args, origin) {
  const timer = note({ _destroyed: false }, origin);
  setSleep(() => timer, Infinity); // an interval is never waited for
  try {
    for (;;) {
      for await (const value of set(...args)) {
        const late = origin.job && await turn(timer);
        yield value;
        if (late) break; // this interval would make up for every tick of the pause
      }
    }
  } finally {
    timer._destroyed = true;
  }
}

/**
 * @param {any} owner
 * @param {string} name
 * @param {Setter} setter
 */
function hook(owner, name, setter) {
  // A proxy keeps the function's properties, which util.promisify reads.
  owner[name] = new Proxy(owner[name], {
    apply(set, self, args) {
      const origin = findOrigin(args, name === 'setInterval');
      if (origin) return setter(set.bind(self), args, origin);
      const setPlain = () => Reflect.apply(set, self, args);
      const isSleep = setter === setCallback && currentWork() && SLEEPERS.test(caller(DEPTH));
      return isSleep ? setSleep(setPlain, args[1]) : setPlain();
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

module.exports = { NEVER_MS, countTimers, watchTimers };
