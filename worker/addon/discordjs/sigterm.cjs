// Puts off SIGTERM until the events that this process is handling are finished. Most bots exit in their handler of that
// signal, which would interrupt those events.
'use strict';

const { constants } = require('node:os');
const { isMainThread } = require('node:worker_threads');
const { caller, isProgram } = require('./caller.cjs');

/** @type {Set<string>} which of SIGTERM and SIGINT the program's own code handles */
const handled = new Set();

/** Notes from now on which of the two signals the program's own code listens to. */
function watchHandlers() {
  process.on('newListener', (name) => {
    if (name !== 'SIGTERM' && name !== 'SIGINT') return;
    if (isProgram(caller())) handled.add(name);
  });
}

/**
 * Hides SIGTERM from the program, and calls received at the first one.
 * @param {() => void} received
 * @returns {() => void} releases the signal to the program. A program that only handles SIGINT gets that instead.
 */
function delaySigterm(received) {
  if (!isMainThread) return () => {}; // signals go to the main thread, which calls this function itself
  const emitter = /** @type {import('node:events').EventEmitter} */ (process);
  const emit = emitter.emit;
  /** @type {'waiting' | 'received' | 'released'} */
  let state = 'waiting';
  /** @type {(this: typeof emitter, name: string | symbol, ...args: any[]) => boolean} */
  emitter.emit = function (name, ...args) {
    if (name !== 'SIGTERM' || state === 'released') return emit.call(this, name, ...args);
    // A second signal is ignored, since npm passes on a signal that the whole process group has got anyway.
    if (state === 'waiting') received();
    state = 'received';
    return true;
  };

  // Node.js catches a signal only while it has a listener, so a placeholder is added. Node.js also keeps calling the
  // `emit` that it found when the first listener was added. So all listeners are removed and added again below.
  const placeholder = () => {
    // Only Bun calls the placeholder, since it calls listeners without emit. If the program has listeners of its own,
    // they can't be put off there.
    if (emitter.listenerCount('SIGTERM') > 1) emitter.off('SIGTERM', placeholder);
    else emitter.emit('SIGTERM');
  };
  const listeners = /** @type {(() => void)[]} */ (emitter.rawListeners('SIGTERM'));
  emitter.removeAllListeners('SIGTERM');
  for (const listener of [placeholder, ...listeners]) emitter.on('SIGTERM', listener);

  return () => {
    state = 'released';
    emitter.off('SIGTERM', placeholder);
    const handlesOnlySigint = handled.has('SIGINT') && !handled.has('SIGTERM');
    const prefersSigint = handlesOnlySigint || emitter.listenerCount('SIGTERM') === 0;
    if (prefersSigint && emitter.emit('SIGINT', 'SIGINT', constants.signals.SIGINT)) return;
    if (!emitter.emit('SIGTERM', 'SIGTERM', constants.signals.SIGTERM)) process.kill(process.pid, 'SIGTERM');
  };
}

module.exports = { delaySigterm, watchHandlers };
