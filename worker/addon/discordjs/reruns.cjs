// Finds the events that must not run again in the next process. waits.cjs finds those that wait for a user.
'use strict';

const { current, quit } = require('./events.cjs');

/** Reports an exit on purpose, and an event that ends the process: it would end the next one too. */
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
