// Notes each event that begins, in a file in memory. The botnode node reads that file when this process has ended, and
// gives the next process only the events that haven't begun. A message for each event would wake the node each time.
// The Go package worker/link defines the file.
'use strict';

const { constants, openSync, writeSync } = require('node:fs');
const link = require('./link.cjs');

const SLOTS = 4096;
const slot = Buffer.alloc(8);

let isNoting = false;
/** @type {number | undefined} the descriptor of the file, if the node has named one */
let file;
let nextSlot = 0;
/** @type {number[]} the positions of the events that have begun since the last report */
let positions = [];

link.orders.on('note', (/** @type {{ path?: string }} */ { path }) => {
  try {
    if (path) file = openSync(path, constants.O_WRONLY);
  } catch {
    return; // the node goes on asking for a message for each event
  }
  isNoting = true;
  link.send({ op: 'noting' });
});

/**
 * Is called before an event's listeners. It reports whether the node wants the event in the next report.
 * @param {number} position
 */
function noteBegun(position) {
  if (!isNoting) return false;
  positions.push(position);
  if (file !== undefined) write(file, position);
  return true;
}

/**
 * @param {number} descriptor
 * @param {number} position
 */
function write(descriptor, position) {
  slot.writeUInt32LE(position % 2 ** 32, 0);
  slot.writeUInt32LE(Math.floor(position / 2 ** 32), 4);
  try {
    writeSync(descriptor, slot, 0, slot.length, nextSlot * slot.length);
  } catch {
    link.send({ op: 'began', event: position });
  }
  nextSlot = (nextSlot + 1) % SLOTS;
}

/** Returns the positions of the events that have begun since the last call. */
function takeBegun() {
  const taken = positions;
  positions = [];
  return taken;
}

module.exports = { noteBegun, takeBegun };
