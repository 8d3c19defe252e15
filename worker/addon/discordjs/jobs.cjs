// Finds work that no event causes, and that two processes would therefore both do: timers, and handlers of the exit.
'use strict';

const path = require('node:path');
const timers = require('node:timers');
const promises = require('node:timers/promises');
const { caller, isProgram } = require('./caller.cjs');
const { EXCLUSIVE, isExclusive, report } = require('./hazards.cjs');

/** Packages whose timers run the program's jobs. Those of other packages keep connections and caches. */
const SCHEDULERS = /\/node_modules\/[^/]*(?:cron|schedule|agenda|bree|giveaways|long-timeout|set-interval)/;
const STOPS = ['SIGTERM', 'SIGINT', 'exit', 'beforeExit'];
/** So many timeouts before the library is ready are a job, too. */
const MAX_EARLY = 1000;

/**
 * The timeouts of the program's start. They count only if they outlast it.
 * @type {Map<any, string> | undefined}
 */
let early = new Map();
/** @type {WeakSet<Function>} the callbacks of other packages. undici sets a timer after each request. */
const foreign = new WeakSet();
let inEvent = () => false;
/** @type {Set<string>} those of STOPS that the program's own code handles */
const handled = new Set();

/** @param {string} file */
function reportTimer(file) {
  report(EXCLUSIVE, `runs a timer in ${path.basename(file)}`);
}

/**
 * @param {any} timer a Timeout, or a promise
 * @param {boolean} repeats
 * @param {any} callback
 */
function noteTimer(timer, repeats, callback) {
  if (foreign.has(callback) || isExclusive() || (!repeats && inEvent())) return timer;
  const file = caller();
  if (!isProgram(file) && !SCHEDULERS.test(file)) {
    if (typeof callback === 'function') foreign.add(callback);
    return timer;
  }
  if (repeats || !early || early.size >= MAX_EARLY) {
    reportTimer(file);
    return timer;
  }
  early.set(timer, file);
  return timer instanceof Promise ? timer.finally(() => early?.delete(timer)) : timer;
}

function watchJobs() {
  for (const owner of /** @type {any[]} */ ([globalThis, timers, promises])) {
    for (const name of ['setTimeout', 'setInterval']) {
      owner[name] = new Proxy(owner[name], {
        apply: (set, self, args) => noteTimer(Reflect.apply(set, self, args), name === 'setInterval', args[0]),
      });
    }
  }
  process.on('newListener', (name) => {
    if (typeof name !== 'string' || !STOPS.includes(name) || !isProgram(caller())) return;
    handled.add(name);
    report(EXCLUSIVE, `handles ${name}, and may save its state then`);
  });
}

/** @param {() => boolean} test reports whether an event has caused the running code */
function ignoreTimeoutsIf(test) {
  inEvent = test;
}

/** Is called when the program's start is over. */
function checkTimeouts() {
  for (const [timer, file] of early ?? []) {
    if (!timer._destroyed) reportTimer(file);
  }
  early = undefined;
}

module.exports = { checkTimeouts, handled, ignoreTimeoutsIf, watchJobs };
