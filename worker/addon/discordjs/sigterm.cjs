// Keeps SIGTERM from the program until its events are finished: bots exit in their handlers.
'use strict';

const { constants } = require('node:os');
const { isMainThread } = require('node:worker_threads');
const { caller, isProgram } = require('./caller.cjs');

/** @type {Set<string>} which of SIGTERM and SIGINT the program's own code handles */
const handled = new Set();

function watchHandlers() {
  process.on('newListener', (name) => {
    if ((name === 'SIGTERM' || name === 'SIGINT') && isProgram(caller())) handled.add(name);
  });
}

/**
 * Calls received at the first SIGTERM, and hides the signal from the program.
 * @param {() => void} received
 * @returns {() => void} gives the program the signal, or SIGINT if it handles only that
 */
function delaySigterm(received) {
  if (!isMainThread) return () => {}; // signals go to the main thread, which has a link of its own
  const emitter = /** @type {import('node:events').EventEmitter} */ (process);
  const emit = emitter.emit;
  /** @type {'waiting' | 'received' | 'released'} */
  let state = 'waiting';
  emitter.emit = function (name, ...args) {
    if (name !== 'SIGTERM' || state === 'released') return emit.call(this, name, ...args);
    if (state === 'waiting') received(); // npm passes on a signal that the whole group has got, so two are one
    state = 'received';
    return true;
  };

  // Node.js catches a signal while it has a listener, and keeps the emit that it found when the first was added.
  const placeholder = () => {
    // Only Bun comes here, which calls listeners without emit. So the program's own can't be put off.
    if (emitter.listenerCount('SIGTERM') > 1) emitter.off('SIGTERM', placeholder);
    else emitter.emit('SIGTERM');
  };
  const listeners = /** @type {(() => void)[]} */ (emitter.rawListeners('SIGTERM'));
  emitter.removeAllListeners('SIGTERM');
  for (const listener of [placeholder, ...listeners]) emitter.on('SIGTERM', listener);

  return () => {
    state = 'released';
    emitter.off('SIGTERM', placeholder);
    const interrupt = (handled.has('SIGINT') && !handled.has('SIGTERM')) || emitter.listenerCount('SIGTERM') === 0;
    if (interrupt && emitter.emit('SIGINT', 'SIGINT', constants.signals.SIGINT)) return;
    if (!emitter.emit('SIGTERM', 'SIGTERM', constants.signals.SIGTERM)) process.kill(process.pid, 'SIGTERM');
  };
}

module.exports = { delaySigterm, watchHandlers };
