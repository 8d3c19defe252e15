// Replaces `emit` in the classes of discord.js, to control the calls of the program's listeners. For an event that runs
// in this process, the listeners' promises are awaited, so that botnode knows when the event is finished. For an event
// that only updates the cache here, the calls are withheld.
'use strict';

const { EventEmitter, captureRejectionSymbol, errorMonitor } = require('node:events');
const { count, current } = require('./events.cjs');
const { isWait, reportUsed } = require('./used.cjs');

/** @typedef {{ emitter: EventEmitter, name: string | symbol, args: any[] }} Call one call of emit */
/** @typedef {(call: Call, error: unknown) => void} Rejected handles a listener's rejected promise */

/** The key under which a hooked class has its Rejected. */
const REJECTED = Symbol('rejected');

/**
 * Collects the calls of emit while the function withhold runs. It is undefined at all other times.
 * @type {Call[] | undefined}
 */
let withheld;

/**
 * Lets discord.js process an event without calling any listener, and returns the calls that it would have made. The
 * caches stay right, since discord.js updates them before it emits, and not in listeners.
 * @param {() => void} dispatch
 */
function withhold(dispatch) {
  /** @type {Call[]} */
  const calls = [];
  withheld = calls;
  try {
    dispatch();
  } catch {
    // The error isn't thrown. An event that discord.js can't parse would otherwise end every later process that catches
    // up on it, even after the node has given that event up.
    count('failed');
  }
  withheld = undefined;
  return calls;
}

/**
 * Leaves the rejection unhandled, as Node.js does for a plain emitter.
 * @type {Rejected}
 */
function leaveUnhandled(_, error) {
  throw error;
}

/**
 * Emits the rejection as an error, as Node.js does for an emitter with captureRejections, such as a client.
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
  const waitsForUser = isWait(listener);
  if (waitsForUser) event.seenByWait = true;
  const result = listener.apply(call.emitter, call.args);
  // A listener that waits for a user removes itself when it has got its answer.
  if (waitsForUser && !call.emitter.rawListeners(call.name).includes(listener)) reportUsed(event);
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
 * Makes a call of emit whose first listener is the one with which discord.js 15 itself handles an event. Unlike the
 * program's listeners, that one is never withheld.
 * @param {(...args: any[]) => Promise<void>} first
 * @param {Call} call
 */
function emitWithLibrary(first, call) {
  const { emitter, name, args } = call;
  const event = current();
  if (event?.open && !withheld) return callListeners(event, [first, ...emitter.rawListeners(name)], call);
  first(...args).catch(withheld ? () => count('failed') : (error) => emitAsError(call, error));
  emitter.emit(name, ...args);
}

/**
 * Replaces emit for a class of discord.js. The emit of Node.js drops the promises that listeners return.
 * @param {{ prototype: EventEmitter }} emitters
 * @param {Rejected} rejected
 */
function hookEmit({ prototype }, rejected) {
  const inherited = Object.getPrototypeOf(prototype);
  Object.defineProperty(prototype, REJECTED, { value: rejected });
  /** @type {(this: EventEmitter, name: string | symbol, ...args: any[]) => boolean} */
  prototype.emit = function (name, ...args) {
    if (withheld) {
      withheld.push({ emitter: this, name, args });
      return false;
    }
    if (name === 'collect' && isWait(this)) reportUsed(current());
    const event = this.listenerCount(name) > 0 ? current() : undefined;
    if (!event?.open) return inherited.emit.call(this, name, ...args);
    if (name === 'error') this.emit(errorMonitor, ...args);
    callListeners(event, this.rawListeners(name), { emitter: this, name, args });
    return true;
  };
}

/**
 * Hooks the emitters on which programs listen to events.
 * @param {any} library the exports of discord.js
 * @param {boolean} isLike15 all its emitters then treat a rejection as a client does
 */
function hookListeners(library, isLike15) {
  const ofOthers = isLike15 ? emitAsError : leaveUnhandled;
  hookEmit(library.Client, emitAsError);
  hookEmit(library.WebSocketManager, ofOthers);
  hookEmit(library.Collector, ofOthers);
}

/**
 * Removes the `emit` that Bun gives to each emitter with captureRejections as a property of its own. That property
 * would hide the hooked emit of the class.
 * @param {EventEmitter} client
 */
function exposeEmitHook(client) {
  if (client.emit === new EventEmitter({ captureRejections: true }).emit) Reflect.deleteProperty(client, 'emit');
}

module.exports = { callListeners, emitWithLibrary, exposeEmitHook, hookListeners, withhold };
