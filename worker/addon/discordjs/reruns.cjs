// Finds the events that must not run again. If the process ends in the middle of an event, the botnode node normally
// gives that event to the next process. That is wrong for an event that has itself ended the process, such as a command
// to restart: it would end the next process too. waits.cjs finds the other case, events that wait for a user.
'use strict';

const { current, quit } = require('./events.cjs');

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
    if (pid === process.pid && signal === 'SIGINT') current()?.makeFinal();
    return kill.call(process, pid, signal);
  };
}

module.exports = { watchExits };
