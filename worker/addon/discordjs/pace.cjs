// Tells the node when an event of a backlog has no work left, so that the next one needn't wait any longer.
'use strict';

const { clearTimeout, setImmediate, setTimeout } = require('node:timers');
const link = require('./link.cjs');
const { Work, outsideWork } = require('./work.cjs');

/** The node waits no longer for an event, so it isn't watched any longer. */
const WATCH_MS = 1000;

/** @type {Map<number, { work: Work, timer: NodeJS.Timeout }>} by the events' positions */
const watched = new Map();
let scheduled = false;

/** @param {number} position */
function forget(position) {
  const event = watched.get(position);
  watched.delete(position);
  clearTimeout(event?.timer);
  event?.work.stop();
}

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
 * @param {number} position
 * @param {() => void} dispatch
 */
function runPaced(position, dispatch) {
  forget(position); // after a new login it may come again
  const timer = setTimeout(forget, WATCH_MS, position).unref();
  const work = new Work(scheduleReport);
  watched.set(position, { work, timer });
  scheduleReport();
  work.run(dispatch);
}

module.exports = { runPaced };
