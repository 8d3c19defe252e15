// Tells the node what a lingering process still has open.
'use strict';

const { setInterval } = require('node:timers');
const link = require('./link.cjs');

/** @typedef {() => { waits: number, timers: number }} Counter */

const POLL_MS = 250;

/** @type {Counter | undefined} is set when the process lingers */
let count;
let last = { waits: 0, timers: 0 };

/** Sends the numbers, if the process lingers and they have changed. */
function reportOpen(always = false) {
  if (!count) return;
  const now = count();
  if (always || now.waits !== last.waits || now.timers !== last.timers) link.send({ op: 'open', ...now });
  last = now;
}

/** @param {Counter} counter */
function watchOpen(counter) {
  if (!count) setInterval(reportOpen, POLL_MS).unref();
  count = counter;
  reportOpen(true);
}

module.exports = { reportOpen, watchOpen };
