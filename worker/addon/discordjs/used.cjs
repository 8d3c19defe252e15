// Tells the botnode node that a user is in the middle of a conversation with the bot: a menu, a form or a question is
// in use. A deploy then waits for a quiet moment, since a new process wouldn't know that conversation.
'use strict';

const link = require('./link.cjs');

/** The least time between two reports. */
const INTERVAL_MS = 1000;

/** @type {WeakSet<object>} what waits for a user: the collectors and the temporary listeners that events have added */
const waits = new WeakSet();
let reportedAt = -Infinity;

/** @param {{ isAutocompletion: boolean } | undefined} event has caused the use */
function reportUsed(event) {
  const now = performance.now();
  if (now - reportedAt < INTERVAL_MS || event?.isAutocompletion) return;
  reportedAt = now;
  link.send({ op: 'used' });
}

/**
 * Notes that a collector, or a listener of the program, waits for a user.
 * @param {object} wait
 */
function addWait(wait) {
  waits.add(wait);
}

/**
 * Reports whether a collector or a listener waits for a user.
 * @param {object} candidate
 */
function isWait(candidate) {
  return waits.has(candidate);
}

module.exports = { addWait, isWait, reportUsed };
