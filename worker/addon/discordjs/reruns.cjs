// Finds the events that must not run again in the next process.
'use strict';

const { current, quit } = require('./events.cjs');

/** A listener that adds a listener for one of these waits for a user. All collectors do so. */
const ANSWERS = /^(?:interactionCreate|messageCreate|messageReaction|messagePollVote|voiceStateUpdate)/;

/** @param {import('node:events').EventEmitter} client */
function watchWaits(client) {
  client.on('newListener', (name) => {
    if (ANSWERS.test(String(name))) current()?.makeFinal();
  });
}

/** Reports an exit on purpose, and an event that ends the process: it would end the next one too. */
function watchExits() {
  process.on('exit', (code) => {
    if (Number(code) === 0) quit();
    else current()?.makeFinal();
  });
}

module.exports = { watchExits, watchWaits };
