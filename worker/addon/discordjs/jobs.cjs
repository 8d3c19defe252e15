// Reports and holds jobs: the work that no event causes, and that two processes would therefore both do.
'use strict';

const { AsyncResource } = require('node:async_hooks');
const path = require('node:path');
const { Readable } = require('node:stream');
const { setImmediate } = require('node:timers');
const { cause, current, inEvent, runAs } = require('./events.cjs');
const { reportJobHazard } = require('./hazards.cjs');

/** So many timeouts before the library is ready are a hazard, too. */
const MAX_EARLY = 1000;

/**
 * The timeouts of the program's start. They are a hazard only if they outlast it.
 * @type {Map<import('./types.cjs').Timer, string> | undefined}
 */
let early = new Map();
/** @type {Map<object, () => void>} one tick of each timer that has been due during the pause */
const held = new Map();
let paused = false;
let streamsMarked = false;

/**
 * @param {string} file
 * @param {import('./types.cjs').Timer} [timeout] is given unless the timer repeats
 */
function reportJob(file, timeout) {
  if (timeout && early && early.size < MAX_EARLY) early.set(timeout, file);
  else reportJobHazard(path.basename(file));
}

/** Is called when the program's start is over. */
function checkTimeouts() {
  for (const [timer, file] of early ?? []) {
    if (!timer._destroyed) reportJob(file);
  }
  early = undefined;
}

/**
 * Runs a job's tick now, or when the pause is over.
 * @param {object} timer
 * @param {(late: boolean) => void} tick
 */
function runJob(timer, tick, late = false) {
  held.delete(timer);
  if (paused) held.set(timer, AsyncResource.bind(() => runJob(timer, tick, true)));
  else if (inEvent() && current()?.open) tick(late); // the event waits for its requests
  else runAs('job', () => tick(late));
}

/**
 * Lets the listeners of streams set timeouts during a pause. The context can't tell them from a loop of sleeps, since
 * both may stem from the program's start. It costs time, and so begins with the first pause.
 */
function markStreams() {
  const prototype = /** @type {any} */ (Readable.prototype);
  const emit = prototype.emit;
  prototype.emit = function (/** @type {unknown[]} */ ...args) {
    if (!paused || inEvent() || cause() === 'job') return emit.apply(this, args);
    return runAs('input', () => emit.apply(this, args));
  };
  streamsMarked = true;
}

function pauseJobs() {
  if (!streamsMarked) markStreams();
  paused = true;
}

function resumeJobs() {
  paused = false;
  // Each has a turn of its own, since it may throw.
  for (const timer of held.keys()) setImmediate(() => held.get(timer)?.());
}

module.exports = { checkTimeouts, pauseJobs, reportJob, resumeJobs, runJob };
