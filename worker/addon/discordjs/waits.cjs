// Tells two kinds of listener apart. A standing listener is one that the program adds at its start, so that the bot's
// next process has it too. A wait is a listener that an event has added to get a user's answer, as a collector does. It
// exists only in this process.
//
// After a deploy, the old process stays for as long as it has waits. The botnode node then "feeds" it the events that
// the new process runs, and this file passes those on to the waits alone.
'use strict';

const { caller, isInNewPromise } = require('./caller.cjs');
const { RunningEvent, current, inEvent } = require('./events.cjs');
const { callListeners, withhold } = require('./listeners.cjs');
const { addWait, isWait } = require('./used.cjs');
const { noteWaitForEvent } = require('./work.cjs');

/** @typedef {import('node:events').EventEmitter} Emitter */
/** @typedef {(this: Emitter, name: Name, listener: (...args: any[]) => void, ...more: any[]) => Emitter} AddListener */
/** @typedef {string | symbol} Name */
/**
 * A listener that an event has added. It is brief if it belongs to a collector, or was added with `once`.
 * @typedef {{ event: RunningEvent, brief: boolean }} Wait
 */

/** The events with which a user answers. Code that adds a listener for one of them waits for a user. */
const ANSWERS = /^(?:interactionCreate|messageCreate|messageReaction|messagePollVote|voiceStateUpdate)/;
/** The events of a client, and of its WebSocketManager, that aren't events of Discord. */
const NO_EVENT =
  /^(?:ready|clientReady|shard.*|error|socketError|warn|debug|invalidated|closed|hello|heartbeat|resumed)$/;
/** How many frames of a stack are needed to get from the function caller to the code that adds a listener. */
const DEPTH = 6;

/** @type {Map<Emitter, Listeners>} */
const emitters = new Map();
/** How many fed events are running. */
let feeding = 0;

/** The listeners of one emitter. */
class Listeners {
  #emitter;
  /** @type {WeakMap<Function, Wait>} the listeners that events have added */
  #added = new WeakMap();
  /**
   * The names and source texts of the standing listeners. A listener with the same text counts as standing even if an
   * event adds it, since a loader that reloads the bot's code wraps every listener in the same function.
   * @type {Set<string>}
   */
  #sources = new Set();
  /** @type {WeakSet<Function>} the standing listeners that aren't brief */
  #standing = new WeakSet();
  /** @type {Map<Name, number>} how many such listeners have ever been added, by the name of their event */
  #counts = new Map();

  /** @param {Emitter} emitter */
  constructor(emitter) {
    this.#emitter = emitter;
    for (const name of emitter.eventNames()) {
      for (const listener of emitter.rawListeners(name)) this.note(name, listener);
    }
  }

  /**
   * Notes a listener as a wait or as a standing one.
   * @param {Name} name
   * @param {any} listener after `once`, this is a wrapper whose field `listener` has the program's function
   * @param {RunningEvent} [event] the event that is adding the listener
   */
  note(name, listener, event) {
    if (NO_EVENT.test(String(name))) return;
    const file = caller(DEPTH);
    const ofLibrary = file.includes('/discord.js/src/');
    const brief = ofLibrary || Boolean(listener.listener);
    const own = listener.listener ?? listener;
    const source = `${own.name} ${own}`;
    const isLikeStanding = !ofLibrary && this.#sources.has(source);
    if (event && !isLikeStanding) {
      this.#added.set(listener, { event, brief });
      // A collector's listeners see every message, so their calls show no use.
      if (ofLibrary || !ANSWERS.test(String(name))) return;
      addWait(listener);
      event.beginWait(listener, true);
      return;
    }
    // All listeners of events.once have the same text, and so have all functions that resolve a promise.
    const hasCommonText = brief && /^resolver |\[native code]/.test(source);
    if (!hasCommonText) this.#sources.add(source);
    if (brief) return;
    this.#standing.add(listener);
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
  }

  /**
   * Returns the waits that the emitter has now. If a standing listener has been removed and an event has added a
   * lasting one under the same name, that event has reloaded the bot's code. Its lasting listeners are then no waits.
   */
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

/**
 * Returns the methods through which all listeners are added: one in the emitters of discord.js 15, and otherwise those
 * of Node.js, whose `once` calls `on`.
 * @param {object} emitter
 */
function addingMethods(emitter) {
  return '_addListener' in emitter ? ['_addListener'] : ['on', 'addListener', 'prependListener'];
}

/**
 * Hooks the methods that add listeners to an emitter. An event that begins to wait for a user is made final: it won't
 * run again in the next process.
 * @param {any} emitter a client, or its WebSocketManager
 */
function watchWaits(emitter) {
  if (emitters.has(emitter)) return;
  const listeners = new Listeners(emitter);
  emitters.set(emitter, listeners);
  // The emitter's event newListener can't be used for this, since programs remove all listeners when they reload their
  // code.
  for (const method of addingMethods(emitter)) {
    const add = emitter[method];
    /** @type {AddListener} */
    emitter[method] = (name, listener, ...more) => {
      add.call(emitter, name, listener, ...more);
      if (!NO_EVENT.test(String(name))) noteWaitForEvent();
      listeners.note(name, listener, inEvent() ? current() : undefined);
      if (ANSWERS.test(String(name))) current()?.makeFinal();
      return emitter;
    };
  }
}

/**
 * Notes each collector that an event makes as a wait. Code awaits a collector by listening to it from a new promise, as
 * awaitMessages, events.once and `for await` do.
 * @param {any} collectors the prototype of Collector
 */
function watchCollectors(collectors) {
  const [method] = addingMethods(collectors);
  const add = collectors[method];
  /** @type {AddListener} */
  collectors[method] = function (name, listener, ...more) {
    const event = inEvent() ? current() : undefined;
    if (event) { // every collector comes here, since its constructor listens to `end`
      if (!isWait(this)) add.call(this, 'end', () => event.endWait(this));
      addWait(this);
      event.beginWait(this, isInNewPromise());
    }
    return add.call(this, name, listener, ...more);
  };
}

/**
 * Returns how many events have left a wait behind. If none has, it returns how many fed events are running, so that the
 * process stays until the last answer has been handled.
 */
function countWaits() {
  const waits = [...emitters.values()].flatMap((listeners) => listeners.waiting());
  return new Set(waits.map((wait) => wait.event)).size || feeding;
}

/**
 * Gives an event that another process runs to the cache and to the waits, but not to the standing listeners.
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
