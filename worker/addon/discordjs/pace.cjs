// Tells the botnode node when an event of a backlog is idle: when none of the work that it has begun is left, awaited
// or not. After a restart, the node sends the events that have piled up one after the other, so that two commands which
// were seconds apart don't run at once. The report lets the next event go without further waiting.
// A sleep of over five seconds is no work, and neither is what follows it.
'use strict';

const { clearTimeout, setImmediate, setTimeout } = require('node:timers');
const { CAN_WATCH } = require('./contexts.cjs');
const link = require('./link.cjs');
const { Sleeps } = require('./sleeps.cjs');
const { Work, outsideWork } = require('./work.cjs');

/** How long an event is watched. The node counts it for 5 s, after a wait of up to 10 s for a rate limit. */
const WATCH_MS = 15_000;

/** @type {Map<number, { work: Work, timer: NodeJS.Timeout }>} by the position with which the node names an event */
const watched = new Map();
let scheduled = false;

/**
 * Stops watching an event.
 * @param {number} position
 */
function forget(position) {
  const event = watched.get(position);
  watched.delete(position);
  clearTimeout(event?.timer);
  event?.work.stop();
}

/** Reports the watched events that have become idle. */
function report() {
  scheduled = false;
  const events = [...watched].filter(([, { work }]) => work.isIdle()).map(([position]) => position);
  for (const position of events) forget(position);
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
  const timer = setTimeout(forget, WATCH_MS, position).unref();
  const work = new Work(scheduleReport);
  work.sleeps = new Sleeps();
  watched.set(position, { work, timer });
  scheduleReport();
  work.run(dispatch);
}

module.exports = { runPaced };
