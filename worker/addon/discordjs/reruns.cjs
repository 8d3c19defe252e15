// Finds the events that must not run again in the next process.
'use strict';

const { current, quit } = require('./events.cjs');

/** A listener that adds a listener for one of these waits for a user. All collectors do so. */
const ANSWERS = /^(?:interactionCreate|messageCreate|messageReaction|messagePollVote|voiceStateUpdate)/;

/** @param {import('node:events').EventEmitter} client */
function watchWaits(client) {
  // Not by the event newListener, since programs remove all listeners to reload them. `once` calls `on`.
  for (const method of /** @type {const} */ (['on', 'addListener', 'prependListener'])) {
    const add = client[method];
    client[method] = (name, listener) => {
      if (ANSWERS.test(String(name))) current()?.makeFinal();
      return add.call(client, name, listener);
    };
  }
}

/** Reports an exit on purpose, and an event that ends the process: it would end the next one too. */
function watchExits() {
  process.on('exit', (code) => {
    if (Number(code) === 0) quit();
    else current()?.makeFinal();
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

module.exports = { watchExits, watchWaits };
