// Reports and pauses the program's jobs. A job is work that a timer starts and no event has caused, such as an hourly
// announcement. While an old and a new process of the bot overlap during a deploy, both would do it. So the botnode
// node is told that there are jobs, and has the old process pause them. timers.cjs decides which timers are jobs.
'use strict';

const { AsyncResource } = require('node:async_hooks');
const path = require('node:path');
const { Readable } = require('node:stream');
const { setImmediate } = require('node:timers');
const { cause, current, inEvent, runAs } = require('./events.cjs');
const { reportJobHazard } = require('./hazards.cjs');

/** How many timeouts of the program's start are remembered. A further one is reported as a job at once. */
const MAX_STARTUP_TIMEOUTS = 1000;

/**
 * The timeouts that the program has set during its start, each with the file that has set it. They count as jobs only
 * if they outlast the start. The map is undefined once the start is over.
 * @type {Map<import('./types.cjs').Timer, string> | undefined}
 */
let startupTimeouts = new Map();
/** @type {Map<object, () => void>} for each timer that has been due during the pause, one call to make afterwards */
const held = new Map();
let paused = false;
let streamsMarked = false;

/**
 * Tells the node of a job. A timeout that is set during the program's start is only remembered for now.
 * @param {string} file the file that has set the job's timer
 * @param {import('./types.cjs').Timer} [timeout] is given unless the timer repeats
 */
function reportJob(file, timeout) {
  if (timeout && startupTimeouts && startupTimeouts.size < MAX_STARTUP_TIMEOUTS) startupTimeouts.set(timeout, file);
  else reportJobHazard(path.basename(file));
}

/** Is called when the program's start is over, and reports the timeouts that are still pending as jobs. */
function checkTimeouts() {
  for (const [timer, file] of startupTimeouts ?? []) {
    if (!timer._destroyed) reportJob(file);
  }
  startupTimeouts = undefined;
}

/**
 * Runs the callback of a job's timer now. During a pause, it runs the callback when the pause is over.
 * @param {object} timer
 * @param {(late: boolean) => void} tick the callback; late says that a pause has delayed it
 */
function runJob(timer, tick, late = false) {
  held.delete(timer);
  if (paused) held.set(timer, AsyncResource.bind(() => runJob(timer, tick, true)));
  else if (inEvent() && current()?.open) tick(late); // it stays a part of the event, which waits for its requests
  else runAs('job', () => tick(late));
}

/**
 * Marks the code that the listeners of streams run as caused by input, so that its timeouts aren't held during a pause.
 * Without the mark, those timeouts look like a job's loop of sleeps, since both may stem from the program's start. The
 * hook costs time, so it is installed only at the first pause.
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
  // Each callback gets a turn of the event loop for itself, so that an exception in one doesn't skip the others.
  for (const timer of held.keys()) setImmediate(() => held.get(timer)?.());
}

module.exports = { checkTimeouts, pauseJobs, reportJob, resumeJobs, runJob };
