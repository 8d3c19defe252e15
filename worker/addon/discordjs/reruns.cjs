// Tells the botnode node what it has to know about reruns. If the process ends in the middle of an event, the node
// gives that event to the next process only if the owner or the program wants that. Even then it is wrong for an event
// that has itself ended the process, such as a command to restart: it would end the next process too. waits.cjs finds
// the other case, events that wait for a user.
'use strict';

const { current, quit } = require('./events.cjs');
const link = require('./link.cjs');

/** Whether the node has been told that the program uses the keys of its events. */
let usesKeys = false;

/** Returns the key of the current event, if there is one. A program that asks for it was written for reruns. */
function eventKey() {
  const key = current()?.key;
  if (key && !usesKeys) {
    usesKeys = true;
    link.send({ op: 'keyed' });
  }
  return key;
}

/** Tells the node when the program exits on purpose, or when an event ends the process with an error or a SIGINT. */
function watchExits() {
  process.on('exit', (code) => {
    if (Number(code) === 0) quit();
    else current()?.makeFinal(true);
  });
  process.on('uncaughtExceptionMonitor', () => {
    const event = current();
    if (event) event.failed = true;
  });
  const kill = process.kill;
  process.kill = (pid, signal) => {
    // The event only awaits the end that it has asked for, which therefore doesn't interrupt it.
    if (pid === process.pid && signal === 'SIGINT') current()?.beginWait(process, true);
    return kill.call(process, pid, signal);
  };
}

module.exports = { eventKey, watchExits };
