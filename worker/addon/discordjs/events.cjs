// Follows each event of Discord while the bot handles it, and tells the botnode node when it is finished. An event is
// finished when its listeners' promises have settled and its requests have ended. An event that has begun, and was
// never reported as finished, counts as interrupted.
//
// An event's position is its number in the node's journal of events, by which the node knows it.
'use strict';

const { AsyncLocalStorage } = require('node:async_hooks');
const { clearTimeout, setImmediate, setTimeout } = require('node:timers');
const { inspect } = require('node:util');
const { noteBegun, takeBegun } = require('./begun.cjs');
const link = require('./link.cjs');
const { reportOpen } = require('./open.cjs');
const { throwOf } = require('./traces.cjs');
const { reportUsed } = require('./used.cjs');
const { asRequest, outsideWork } = require('./work.cjs');

/** How many characters of an error's text the node is told. */
const ERROR_LENGTH = 500;
/** How many characters of an error's stack the node is told. */
const STACK_LENGTH = 8000;

/**
 * Returns an error's stack without the message, in which a user could have written something that looks like a frame.
 * Returns undefined if the stack doesn't begin with the error's current message, since it is then unknown where the
 * message ends.
 * @param {unknown} error
 */
function callsOf(error) {
  if (!(error instanceof Error) || typeof error.stack !== 'string') return undefined;
  const [name] = error.stack.split(/: |\n/, 1);
  const heading = error.message ? `${name}: ${error.message}\n` : `${name}\n`;
  if (!error.stack.startsWith(heading)) return undefined;
  const calls = error.stack.slice(heading.length);
  const mark = throwOf(calls.split('\n', 1)[0]);
  return `${name}\n${calls}`.slice(0, STACK_LENGTH - mark.length) + mark;
}

/**
 * Returns the fields with which a message tells the node of an error.
 * @param {unknown} error
 */
function describeError(error) {
  const why = error instanceof Error ? `${error.name}: ${error.message}` : inspect(error, { depth: 0 });
  return { why: why.slice(0, ERROR_LENGTH), stack: callsOf(error) };
}

/**
 * What has caused the running code: an event, the timer of a periodic job, or input such as a request to the program's
 * own web server.
 * @type {AsyncLocalStorage<RunningEvent | 'job' | 'input'>}
 */
const context = new AsyncLocalStorage();

/**
 * The events that seem to be finished. They are checked again and reported in a later turn of the event loop. By then a
 * chain of promises has begun its next request, and an exception that ends the process has ended it.
 * @type {RunningEvent[]}
 */
let candidates = [];
/** The numbers of incidents since the last report. */
let counts = { failed: 0, late: 0, timed_out: 0 };
/** Whether the next report is scheduled. */
let scheduled = false;
/** @type {Set<number>} the positions of the events that have begun, and aren't reported as finished yet */
const unreported = new Set();
/** @type {WeakSet<Error>} the errors that listeners have thrown, of which the node has been told */
const thrown = new WeakSet();

/** Sends the node the events that are finished, the others that have begun, and the numbers of incidents. */
function report() {
  const events = [];
  for (const event of candidates) {
    if (event.finish() && event.position && unreported.delete(event.position)) events.push(event.position);
  }
  // If this process only lingers for its open conversations, their number has to go first. Otherwise the node would end
  // a process whose last event has just begun to wait for a user.
  reportOpen();
  const began = takeBegun().filter((position) => unreported.has(position));
  if (began.length > 0) link.send({ op: 'done', events, began, ...counts });
  else if (events.length > 0 || counts.failed > 0 || counts.late > 0) link.send({ op: 'done', events, ...counts });
  candidates = [];
  counts = { failed: 0, late: 0, timed_out: 0 };
  scheduled = false;
}

function scheduleReport() {
  if (!scheduled) outsideWork(() => setImmediate(report));
  scheduled = true;
}

/**
 * Counts an incident for the next report: a listener has failed, or a request was made after its event was reported as
 * finished.
 * @param {'failed' | 'late'} what
 */
function count(what) {
  counts[what]++;
  scheduleReport();
}

/**
 * An event whose listeners have been called. The `ready` of discord.js is also run as one, without a position or a key.
 */
class RunningEvent {
  /** The event is open until it is found to be finished. */
  open = true;
  /** The event has caused an exception. */
  failed = false;
  /** Another process runs and reports the event. Here it has no position, and reaches only the listeners that wait. */
  fed = false;
  /** A listener that waits for a user has seen the event. If a request follows, the event was the awaited answer. */
  seenByWait = false;
  /** A user who types into an autocompletion is in no conversation, whatever its listeners wait for. */
  isAutocompletion = false;
  /** Names the event of another process, if this one only runs code that the event's listener has sent. */
  onBehalf = '';
  /** Is called when the event is finished. */
  onFinish = () => {};
  /** How many of the listeners' promises and of the requests haven't settled. */
  #pending = { listeners: 0, requests: 0 };
  /**
   * The event's timeout has passed, so its listeners are no longer waited for. Its requests still are: one that waits
   * in a long queue would be lost.
   */
  #expired = false;
  /** @type {NodeJS.Timeout | undefined} */
  #timer;
  /** @type {'no' | 'works' | 'waits' | 'exits'} what the node was last told of an event that must not run again */
  #final = 'no';
  /** @type {Map<object, boolean>} the event's open waits for a user, and whether each is awaited */
  #waits = new Map();

  /**
   * @param {number} [position]
   * @param {string} [key] identifies the event, also when it runs again; the program reads it with botnode.eventKey()
   */
  constructor(position, key) {
    this.position = position;
    this.key = key;
  }

  /**
   * Calls the listeners, in this event's context.
   * @param {() => void} dispatch has discord.js call the listeners
   * @param {number} [timeoutMs] how long the listeners may take
   */
  run(dispatch, timeoutMs) {
    if (this.position) unreported.add(this.position);
    const isNoted = this.position && noteBegun(this.position);
    try {
      context.run(this, dispatch);
    } catch (error) {
      this.fail(error);
      Promise.reject(error); // an unhandled rejection, as the error would be without the add-on
    }
    if (isNoted) scheduleReport(); // only now, so that a listener's own setImmediate comes before the report
    if (!this.#settled && timeoutMs) this.#timer = setTimeout(() => this.#expire(), timeoutMs).unref();
    this.#reportIfSettled();
  }

  /**
   * Tells the node of a listener's error at once, since the error may end the process before the next report.
   * @param {unknown} error
   */
  fail(error) {
    this.failed = true;
    if (error instanceof Error) thrown.add(error);
    count('failed');
    link.send({ op: 'error', event: this.position, ...describeError(error) });
  }

  /**
   * Tells the node that this event must not run again in the next process, however this run ends.
   * @param {true} [exits] the event is ending the process with an error
   */
  makeFinal(exits) {
    // Node.js prints the stack of an exception, but not that of a call of process.exit. So that stack is sent along.
    const cause = exits && !this.failed && { why: 'process.exit() was called', stack: callsOf(new Error()) };
    const doing = [...this.#waits.values()].includes(true) ? 'waits' : 'works';
    const final = exits ? 'exits' : doing;
    if (!this.open || !this.position || final === this.#final || this.#final === 'exits') return;
    link.send({ op: 'final', event: this.position, exits, works: final === 'works', ...cause });
    this.#final = final;
  }

  /**
   * Notes that the event has begun to wait for a user. A collector that nothing awaits, such as that of a Stop button
   * beside a slow answer, is an open menu only if it outlasts the event.
   * @param {object} wait
   * @param {boolean} isAwaited
   */
  beginWait(wait, isAwaited) {
    if (isAwaited || !this.open) reportUsed(this);
    if (this.open) this.#waits.set(wait, isAwaited || Boolean(this.#waits.get(wait)));
    this.makeFinal();
  }

  /** @param {object} wait */
  endWait(wait) {
    if (this.#waits.delete(wait)) this.makeFinal();
  }

  /**
   * Keeps the event open until release is called with the same kind.
   * @param {'listeners' | 'requests'} kind
   */
  retain(kind) {
    this.#pending[kind]++;
  }

  /** @param {'listeners' | 'requests'} kind */
  release(kind) {
    this.#pending[kind]--;
    this.#reportIfSettled();
  }

  /** Closes the event if nothing keeps it open any more, and reports whether this call has closed it. */
  finish() {
    if (!this.open || !this.#settled) return false;
    if (this.#pending.listeners > 0) counts.timed_out++;
    this.open = false;
    clearTimeout(this.#timer);
    if ([...this.#waits.values()].includes(false)) reportUsed(this);
    this.#waits.clear();
    this.onFinish();
    return true;
  }

  /** Whether a listener or a request hasn't ended. The event stays open a little longer, until the next report. */
  get isRunning() {
    return this.open && !this.#settled;
  }

  /** Whether nothing keeps the event open at the moment. */
  get #settled() {
    const listenersAreOver = this.#pending.listeners === 0 || this.#expired;
    return this.#pending.requests === 0 && listenersAreOver;
  }

  #expire() {
    this.#expired = true;
    this.#reportIfSettled();
  }

  #reportIfSettled() {
    if (!this.open || !this.#settled) return;
    candidates.push(this);
    scheduleReport();
  }
}

/** Returns what has caused the running code, if that is known. */
function cause() {
  return context.getStore();
}

/**
 * Runs code that no event of this process has caused, and records what has caused it.
 * @template T
 * @param {RunningEvent | 'job' | 'input'} what
 * @param {() => T} code
 */
function runAs(what, code) {
  return context.run(what, code);
}

/** Returns the event that has caused the running code, even if that event is finished. */
function current() {
  const store = cause();
  return typeof store === 'object' ? store : undefined;
}

/** Reports whether an event of Discord has caused the running code. The `ready` of discord.js doesn't count. */
function inEvent() {
  const event = current();
  return Boolean(event?.position || event?.fed);
}

/**
 * Makes a request to Discord, and keeps the current event open until it has ended. The same goes for the current Work
 * of work.cjs.
 * @template T
 * @param {() => Promise<T>} request
 * @returns {Promise<T>}
 */
function track(request) {
  const event = current();
  if (event?.seenByWait) reportUsed(event);
  const promise = asRequest(request);
  if (!event?.open) return promise;
  event.retain('requests');
  return promise.finally(() => event.release('requests'));
}

/** Tells the node that the program logs out or exits on purpose, which finishes the events that it has begun. */
function quit() {
  // An exit after an exception is a crash, even with status 0.
  if (current()?.failed) return current()?.makeFinal(true);
  report(); // or the node would take the events that have just finished for interrupted
  link.send({ op: 'quit', event: current()?.position, events: [...unreported] });
  unreported.clear();
}

// The type checker takes a class for a type only if it is exported in this form.
exports.ERROR_LENGTH = ERROR_LENGTH;
exports.RunningEvent = RunningEvent;
exports.cause = cause;
exports.count = count;
exports.current = current;
exports.describeError = describeError;
exports.inEvent = inEvent;
exports.quit = quit;
exports.runAs = runAs;
exports.thrown = thrown;
exports.track = track;
