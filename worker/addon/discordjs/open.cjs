// Tells the botnode node what a lingering process still has open. After a deploy, the old process lingers beside the
// new one to finish its conversations with users. It counts the listeners that wait for a user, and the timers that
// events have set. The node uses these numbers to decide when the process may end.
'use strict';

const { setInterval } = require('node:timers');
const link = require('./link.cjs');

/** @typedef {() => { waits: number, timers: number }} Counter */

const POLL_MS = 250;

/** @type {Counter | undefined} is set when the process begins to linger */
let count;
let previous = { waits: 0, timers: 0 };

/** Sends the numbers if the process lingers. Unchanged numbers are sent only if always is set. */
function reportOpen(always = false) {
  if (!count) return;
  const now = count();
  if (always || now.waits !== previous.waits || now.timers !== previous.timers) link.send({ op: 'open', ...now });
  previous = now;
}

/**
 * Begins to report the numbers that counter returns: now, and whenever they change.
 * @param {Counter} counter
 */
function watchOpen(counter) {
  if (!count) setInterval(reportOpen, POLL_MS).unref();
  count = counter;
  reportOpen(true);
}

module.exports = { reportOpen, watchOpen };
