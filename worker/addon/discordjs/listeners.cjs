// The calls of the program's listeners: they are awaited for a running event, and withheld for any other.
'use strict';

const { EventEmitter, captureRejectionSymbol, errorMonitor } = require('node:events');
const { count, current } = require('./events.cjs');
const { isWait, reportUsed } = require('./used.cjs');

/** @typedef {{ emitter: EventEmitter, name: string | symbol, args: any[] }} Call */
/** @typedef {(call: Call, error: unknown) => void} Rejected */

/** The key under which a hooked class has its Rejected. */
const REJECTED = Symbol('rejected');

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
 */
function callListener(event, listener, call) {
  const waits = isWait(listener);
  if (waits) event.seenByWait = true;
  const result = listener.apply(call.emitter, call.args);
  // A temporary listener removes itself when it has its answer.
  if (waits && !call.emitter.rawListeners(call.name).includes(listener)) reportUsed();
  if (typeof result?.then !== 'function') return;
  event.retain('listeners');
  result.then(
    () => event.release('listeners'),
    (/** @type {unknown} */ error) => {
      event.fail(error);
      event.release('listeners');
      Reflect.get(call.emitter, REJECTED)(call, error);
    },
  );
}

/**
 * @param {import('./events.cjs').RunningEvent} event
 * @param {Function[]} listeners
 * @param {Call} call
 */
function callListeners(event, listeners, call) {
  for (const listener of listeners) callListener(event, listener, call);
}

/**
 * Replaces emit for a class of the library, since that of Node.js drops what listeners return.
 * @param {{ prototype: EventEmitter }} emitters
 * @param {Rejected} rejected
 */
function hookEmit({ prototype }, rejected) {
  Object.defineProperty(prototype, REJECTED, { value: rejected });
  prototype.emit = function (name, ...args) {
    if (withheld) {
      withheld.push({ emitter: this, name, args });
      return false;
    }
    if (name === 'collect' && isWait(this)) reportUsed();
    const event = this.listenerCount(name) > 0 ? current() : undefined;
    if (!event?.open) return EventEmitter.prototype.emit.call(this, name, ...args);
    if (name === 'error') this.emit(errorMonitor, ...args);
    callListeners(event, this.rawListeners(name), { emitter: this, name, args });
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

/**
 * Removes the `emit` that Bun gives each emitter with captureRejections, since it hides the hook of the class.
 * @param {EventEmitter} client
 */
function exposeEmitHook(client) {
  if (client.emit === new EventEmitter({ captureRejections: true }).emit) Reflect.deleteProperty(client, 'emit');
}

module.exports = { callListeners, exposeEmitHook, hookListeners, withhold };
