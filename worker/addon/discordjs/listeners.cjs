// The calls of the program's listeners: they are awaited for a running event, and withheld for any other.
'use strict';

const { EventEmitter, captureRejectionSymbol, errorMonitor } = require('node:events');
const { count, current } = require('./events.cjs');

/** @typedef {{ emitter: EventEmitter, name: string | symbol, args: any[] }} Call */
/** @typedef {(call: Call, error: unknown) => void} Rejected */

/**
 * Takes the calls that are withheld, while withhold runs.
 * @type {Call[] | undefined}
 */
let withheld;

/**
 * Runs a function of the library, and returns the calls that it would have made. discord.js updates its caches
 * before it emits, not in listeners, so they stay right.
 * @param {() => void} dispatch
 */
function withhold(dispatch) {
  /** @type {Call[]} */
  const calls = [];
  withheld = calls;
  try {
    dispatch();
  } catch {
    // An event that the library can't parse would end every copy that follows, even once it is a dead letter.
    count('failed');
  }
  withheld = undefined;
  return calls;
}

/**
 * Does what Node.js does for a plain emitter.
 * @type {Rejected}
 */
function leaveUnhandled(_, error) {
  throw error;
}

/**
 * Does what Node.js does for an emitter with captureRejections, which a client is.
 * @type {Rejected}
 */
function emitAsError({ emitter, name, args }, error) {
  if (name === 'error') throw error;
  process.nextTick(() => {
    const handler = emitter[captureRejectionSymbol];
    if (handler) handler.call(emitter, /** @type {Error} */ (error), name, ...args);
    else emitter.emit('error', error);
  });
}

/**
 * Calls a listener, and keeps the event open until its promise has settled.
 * @param {import('./events.cjs').RunningEvent} event
 * @param {Function} listener
 * @param {Call} call
 * @param {Rejected} rejected
 */
function callListener(event, listener, call, rejected) {
  const result = listener.apply(call.emitter, call.args);
  if (typeof result?.then !== 'function') return;
  event.retain('listeners');
  result.then(
    () => event.release('listeners'),
    (/** @type {unknown} */ error) => {
      event.fail(error);
      event.release('listeners');
      rejected(call, error);
    },
  );
}

/**
 * Replaces emit for a class of the library, since that of Node.js drops what listeners return.
 * @param {{ prototype: EventEmitter }} emitters
 * @param {Rejected} rejected
 */
function hookEmit({ prototype }, rejected) {
  prototype.emit = function (name, ...args) {
    if (withheld) {
      withheld.push({ emitter: this, name, args });
      return false;
    }
    const event = this.listenerCount(name) > 0 ? current() : undefined;
    if (!event?.open) return EventEmitter.prototype.emit.call(this, name, ...args);
    if (name === 'error') this.emit(errorMonitor, ...args);
    const call = { emitter: this, name, args };
    for (const listener of this.rawListeners(name)) callListener(event, listener, call, rejected);
    return true;
  };
}

/**
 * Hooks the emitters on which programs listen to events.
 * @param {any} library the exports of discord.js
 */
function hookListeners(library) {
  hookEmit(library.Client, emitAsError);
  hookEmit(library.WebSocketManager, leaveUnhandled);
  hookEmit(library.Collector, leaveUnhandled);
}

module.exports = { hookListeners, withhold };
