// Tells the botnode node when an event of a backlog is idle. After a restart, the node sends the events that have piled
// up one after the other, so that two commands which were seconds apart don't run at once. The report lets the next
// event go without further waiting.
//
// An event is idle when its listeners have ended or sleep for long, and it has no timer or I/O pending. Its promises
// needn't all have settled, since some never do, such as the loser of a race.
'use strict';

const { clearInterval, setImmediate, setInterval } = require('node:timers');
const { isInNewPromise } = require('./caller.cjs');
const { CAN_WATCH } = require('./contexts.cjs');
const link = require('./link.cjs');
const { Work, isLive, outsideWork } = require('./work.cjs');

/** How long the node waits for an event. A command that sleeps no longer may yet save what it has read before. */
const LONGEST_WORK_MS = 5000;
/** How long an event is watched. The node may first wait up to 10 s for a rate limit. */
const WATCH_MS = LONGEST_WORK_MS + 10_000;
/** How long input that no listener awaits may pause, and still go on. Only an answer's first bytes are seen pending. */
const QUIET_MS = 300;
/** How often the events are checked anyway. No hook tells when a timer is cleared. */
const POLL_MS = 50;

/** The work of one event of a backlog. */
class PacedWork extends Work {
  pausesMs = LONGEST_WORK_MS;
  beganAt = performance.now();
  /** When the listeners and their requests have ended. */
  endedAt = Infinity;
  /** @type {Set<any>} the timers that may continue the work soon, also those of packages */
  #shortTimers = new Set();
  /** @type {Set<any>} the program's long timers that something awaits */
  #sleeps = new Set();
  #sleepsSince = Infinity;
  /** A child process or a thread is no operation, so any promise may be waiting for it. */
  #hasChild = false;

  onResource = (/** @type {string} */ type, /** @type {any} */ resource) => {
    this.#hasChild ||= type === 'PROCESSWRAP' || type === 'WORKER';
    const isShortTimer = type === 'Timeout' && !resource._repeat && resource._idleTimeout <= LONGEST_WORK_MS;
    if (isShortTimer) this.#shortTimers.add(resource);
  };

  onLongTimer = (/** @type {import('./types.cjs').Timer} */ timer, /** @type {number} */ ms) => {
    if (ms <= LONGEST_WORK_MS || !('isSleep' in timer || isInNewPromise())) return;
    this.#sleeps.add(timer);
    this.#sleepsSince = performance.now();
  };

  isIdle() {
    if (super.isIdle()) return true;
    if (this.hasOperations() || this.#hasChild || [...this.#shortTimers].some(isLive)) return false;
    const restsSince = Math.min(this.endedAt, [...this.#sleeps].some(isLive) ? this.#sleepsSince : Infinity);
    const mayGetMoreInput = this.lastInputAt > restsSince && performance.now() - this.lastInputAt < QUIET_MS;
    return restsSince < Infinity && !mayGetMoreInput;
  }
}

/** @type {Map<number, PacedWork>} by the position with which the node names an event */
const watched = new Map();
/** @type {NodeJS.Timeout | undefined} is set while an event is watched */
let poll;
let scheduled = false;

/**
 * Stops watching an event.
 * @param {number} position
 */
function forget(position) {
  watched.get(position)?.stop();
  watched.delete(position);
  if (watched.size > 0) return;
  clearInterval(poll);
  poll = undefined;
}

/** Reports the watched events that have become idle. */
function report() {
  scheduled = false;
  const events = [];
  for (const [position, work] of watched) {
    const isIdle = work.isIdle();
    if (isIdle) events.push(position);
    if (isIdle || performance.now() - work.beganAt >= WATCH_MS) forget(position);
  }
  if (events.length > 0) link.send({ op: 'idle', events });
}

function scheduleReport() {
  if (scheduled) return;
  scheduled = true;
  outsideWork(() => setImmediate(report));
}

/**
 * Runs an event, and reports when it is idle.
 * @param {import('./events.cjs').RunningEvent} event
 * @param {number} position
 * @param {() => void} dispatch
 */
function runPaced(event, position, dispatch) {
  if (!CAN_WATCH) { // the end of the listeners and of their requests is all that can be seen
    event.onFinish = () => link.send({ op: 'idle', events: [position] });
    dispatch();
    return;
  }
  forget(position); // after a new login, the same event may come again
  poll ??= outsideWork(() => setInterval(scheduleReport, POLL_MS).unref());
  const work = new PacedWork(scheduleReport);
  watched.set(position, work);
  event.onFinish = () => {
    work.endedAt = performance.now();
    if (watched.has(position)) scheduleReport();
  };
  scheduleReport();
  work.run(dispatch);
}

module.exports = { runPaced };
