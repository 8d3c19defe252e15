// Tells the node that a menu, form or question is in use, so that a deploy waits for a quiet moment.
'use strict';

const link = require('./link.cjs');

const INTERVAL_MS = 1000;

/** @type {WeakSet<object>} the collectors and the temporary listeners that events have begun */
const waits = new WeakSet();
let reportedAt = -Infinity;

function reportUsed() {
  const now = performance.now();
  if (now - reportedAt < INTERVAL_MS) return;
  reportedAt = now;
  link.send({ op: 'used' });
}

/** @param {object} wait a collector, or a listener of the program */
function addWait(wait) {
  waits.add(wait);
}

/** @param {object} candidate */
function isWait(candidate) {
  return waits.has(candidate);
}

module.exports = { addWait, isWait, reportUsed };
