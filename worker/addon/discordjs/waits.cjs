// Tells the listeners that wait for a user from the standing ones, which a successor has too, and feeds the former.
'use strict';

const { caller } = require('./caller.cjs');
const { RunningEvent, current, inEvent } = require('./events.cjs');
const { callListeners, withhold } = require('./listeners.cjs');
const { noteListener } = require('./loading.cjs');
const { addWait, reportUsed } = require('./used.cjs');

/** @typedef {import('node:events').EventEmitter} Emitter */
/** @typedef {string | symbol} Name */
/** @typedef {{ event: RunningEvent, brief: boolean }} Wait it is brief if it is a collector's, or called once */

/** A listener that adds a listener for one of these waits for a user. All collectors do so. */
const ANSWERS = /^(?:interactionCreate|messageCreate|messageReaction|messagePollVote|voiceStateUpdate)/;
/** What a client may listen to without handling any of Discord's events. */
const NO_EVENT = /^(?:ready|clientReady|shard.*|error|warn|debug|invalidated)$/;
/** How many frames lead from caller to the code that adds a listener. */
const DEPTH = 5;

/** @type {Map<Emitter, Listeners>} */
const emitters = new Map();
/** How many fed events are running. */
let feeding = 0;

/** The listeners of one emitter. */
class Listeners {
  #emitter;
  /** @type {WeakMap<Function, Wait>} those that were added during an event */
  #added = new WeakMap();
  /** @type {Set<string>} the names and sources of the standing ones. A loader wraps every listener alike. */
  #sources = new Set();
  /** @type {WeakSet<Function>} the standing ones that aren't brief */
  #standing = new WeakSet();
  /** @type {Map<Name, number>} how many of those have ever been added */
  #counts = new Map();

  /** @param {Emitter} emitter */
  constructor(emitter) {
    this.#emitter = emitter;
    for (const name of emitter.eventNames()) {
      for (const listener of emitter.rawListeners(name)) this.note(name, listener);
    }
  }

  /**
   * @param {Name} name
   * @param {any} listener the wrapper of `once` has the program's function as a field
   * @param {RunningEvent} [event] the one that adds it
   */
  note(name, listener, event) {
    if (NO_EVENT.test(String(name))) return;
    const file = caller(DEPTH);
    const ofLibrary = file.includes('/discord.js/src/');
    const brief = ofLibrary || Boolean(listener.listener);
    const own = listener.listener ?? listener;
    const source = `${own.name} ${own}`;
    if (event && (ofLibrary || !this.#sources.has(source))) {
      this.#added.set(listener, { event, brief });
      if (!ANSWERS.test(String(name))) return;
      reportUsed();
      if (!ofLibrary) addWait(listener); // a collector's own listeners see every message
      return;
    }
    // Every listener of events.once, and every function that resolves a promise, looks the same.
    if (!brief || !/^resolver |\[native code]/.test(source)) this.#sources.add(source);
    if (brief) return;
    this.#standing.add(listener);
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
  }

  /** Returns those that wait. An event that has put a listener in place of a standing one has reloaded the code. */
  waiting() {
    const found = [];
    const reloads = new Set();
    for (const name of this.#emitter.eventNames()) {
      const listeners = this.#emitter.rawListeners(name);
      const vacant = listeners.filter((l) => this.#standing.has(l)).length < (this.#counts.get(name) ?? 0);
      for (const listener of listeners) {
        const wait = this.#added.get(listener);
        if (!wait) continue;
        found.push({ name, listener, ...wait });
        if (vacant && !wait.brief) reloads.add(wait.event);
      }
    }
    return found.filter(({ event, brief }) => brief || !reloads.has(event));
  }
}

/** @param {Emitter} emitter a client, or its WebSocketManager */
function watchWaits(emitter) {
  if (emitters.has(emitter)) return;
  const listeners = new Listeners(emitter);
  emitters.set(emitter, listeners);
  // Not by the event newListener, since programs remove all listeners to reload them. `once` calls `on`.
  for (const method of /** @type {const} */ (['on', 'addListener', 'prependListener'])) {
    const add = emitter[method];
    emitter[method] = (name, listener) => {
      add.call(emitter, name, listener);
      if (ANSWERS.test(String(name))) current()?.makeFinal();
      noteListener();
      listeners.note(name, listener, inEvent() ? current() : undefined);
      return emitter;
    };
  }
}

/** @param {Emitter} collectors the prototype of Collector */
function watchCollectors(collectors) {
  const add = collectors.on;
  collectors.on = function (name, listener) {
    noteListener();
    if (inEvent()) addWait(this); // its constructor listens to `end`
    return add.call(this, name, listener);
  };
}

/** Returns how many events have left a listener that waits. The last wait lasts until its answer is handled. */
function countWaits() {
  const waits = [...emitters.values()].flatMap((listeners) => listeners.waiting());
  return new Set(waits.map((wait) => wait.event)).size || feeding;
}

/**
 * Gives an event that another process runs to the cache, and to the listeners that wait.
 * @param {() => void} dispatch
 * @param {number} [timeoutMs]
 */
function feedWaits(dispatch, timeoutMs) {
  for (const call of withhold(dispatch)) {
    if (call.emitter.listenerCount(call.name) === 0) continue;
    const waits = emitters.get(call.emitter)?.waiting().filter((wait) => wait.name === call.name);
    if (!waits?.length) continue;
    const event = new RunningEvent();
    event.fed = true;
    feeding++;
    event.onFinish = () => feeding--;
    event.run(() => callListeners(event, waits.map((wait) => wait.listener), call), timeoutMs);
  }
}

module.exports = { NO_EVENT, countWaits, feedWaits, watchCollectors, watchWaits };
