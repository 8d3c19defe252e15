// The events that are running: what each still waits for, and the report when it is finished.
'use strict';

const { AsyncLocalStorage } = require('node:async_hooks');
const { clearTimeout, setImmediate, setTimeout } = require('node:timers');
const { inspect } = require('node:util');
const link = require('./link.cjs');
const { reportOpen } = require('./open.cjs');
const { reportUsed } = require('./used.cjs');
const { currentWork, outsideWork } = require('./work.cjs');

/** How much of an error's text the node is told. */
const ERROR_LENGTH = 500;
/** How much of its stack. */
const STACK_LENGTH = 8000;

/**
 * Returns an error's stack without its message, in which a user could have written what looks like a call.
 * Returns nothing if the stack has another message, since nothing tells where that ends.
 * @param {unknown} error
 */
function callsOf(error) {
  if (!(error instanceof Error) || typeof error.stack !== 'string') return undefined;
  const [name] = error.stack.split(/: |\n/, 1);
  const heading = error.message ? `${name}: ${error.message}\n` : `${name}\n`;
  if (!error.stack.startsWith(heading)) return undefined;
  return `${name}\n${error.stack.slice(heading.length)}`.slice(0, STACK_LENGTH);
}

/**
 * What has caused the running code: an event, a job's timer, or input such as a request to the program's server.
 * @type {AsyncLocalStorage<RunningEvent | 'job' | 'input'>}
 */
const context = new AsyncLocalStorage();

/**
 * The events for the next report. It is made in a later turn of the event loop. By then a chain of promises has begun
 * its next request, and an exception that ends the process has ended it.
 * @type {RunningEvent[]}
 */
let candidates = [];
let counts = { failed: 0, late: 0, timed_out: 0 };
let scheduled = false;
/** @type {Set<number>} the positions of the events that have begun, and aren't reported */
const unreported = new Set();

function report() {
  const events = [];
  for (const event of candidates) {
    if (event.finish() && event.position && unreported.delete(event.position)) events.push(event.position);
  }
  reportOpen(); // or the node would end a process whose last event has just begun to wait
  if (events.length > 0 || counts.failed > 0 || counts.late > 0) link.send({ op: 'done', events, ...counts });
  candidates = [];
  counts = { failed: 0, late: 0, timed_out: 0 };
  scheduled = false;
}

function scheduleReport() {
  if (!scheduled) outsideWork(() => setImmediate(report));
  scheduled = true;
}

/**
 * Counts an incident for the next report.
 * @param {'failed' | 'late'} what
 */
function count(what) {
  counts[what]++;
  scheduleReport();
}

/** An event whose listeners have been called. The library's `ready` is one too, without a position and a key. */
class RunningEvent {
  /** It is open until it is reported. */
  open = true;
  /** It has caused an exception. */
  failed = false;
  /** Another process runs and reports it. Here it only reaches the listeners that wait, and has no position. */
  fed = false;
  /** A temporary listener has seen it. A request tells that it was the answer, and wasn't ignored. */
  seenByWait = false;
  /** Is called when it is closed. */
  onFinish = () => {};
  /** What hasn't settled. */
  #pending = { listeners: 0, requests: 0 };
  /** The timeout has passed. It ends the wait for listeners alone: a request in a long queue would be lost. */
  #expired = false;
  /** @type {NodeJS.Timeout | undefined} */
  #timer;
  #final = false;

  /**
   * @param {number} [position]
   * @param {string} [key]
   */
  constructor(position, key) {
    this.position = position;
    this.key = key;
  }

  /**
   * Calls the listeners, in this event's context.
   * @param {() => void} dispatch
   * @param {number} [timeoutMs] how long its listeners may take
   */
  run(dispatch, timeoutMs) {
    if (this.position) unreported.add(this.position);
    try {
      context.run(this, dispatch);
    } catch (error) {
      this.fail(error);
      Promise.reject(error); // unhandled, as it is without the add-on
    }
    if (!this.#settled && timeoutMs) this.#timer = setTimeout(() => this.#expire(), timeoutMs).unref();
    this.#propose();
  }

  /**
   * Tells the node of a listener's error at once, since the error may end the process before the next report.
   * @param {unknown} error
   */
  fail(error) {
    this.failed = true;
    count('failed');
    const why = error instanceof Error ? `${error.name}: ${error.message}` : inspect(error, { depth: 0 });
    link.send({ op: 'error', event: this.position, why: why.slice(0, ERROR_LENGTH), stack: callsOf(error) });
  }

  /**
   * Tells the node that this run is the event's last, however it ends.
   * @param {true} [exits] it ends the process with an error
   */
  makeFinal(exits) {
    // Node.js prints the stack of an exception, but not that of a call of exit.
    const cause = exits && !this.failed && { why: 'process.exit() was called', stack: callsOf(new Error()) };
    if (this.open && this.position && !this.#final) link.send({ op: 'final', event: this.position, exits, ...cause });
    this.#final = true;
  }

  /**
   * Keeps the event open until release is called.
   * @param {'listeners' | 'requests'} kind
   */
  retain(kind) {
    this.#pending[kind]++;
  }

  /** @param {'listeners' | 'requests'} kind */
  release(kind) {
    this.#pending[kind]--;
    this.#propose();
  }

  /** Closes the event if it is finished, and reports whether this call did so. */
  finish() {
    if (!this.open || !this.#settled) return false;
    if (this.#pending.listeners > 0) counts.timed_out++;
    this.open = false;
    clearTimeout(this.#timer);
    this.onFinish();
    return true;
  }

  get #settled() {
    return this.#pending.requests === 0 && (this.#pending.listeners === 0 || this.#expired);
  }

  #expire() {
    this.#expired = true;
    this.#propose();
  }

  #propose() {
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
 * Runs code that no event has caused.
 * @template T
 * @param {'job' | 'input'} what
 * @param {() => T} code
 */
function runAs(what, code) {
  return context.run(what, code);
}

/** Returns the event that has caused the running code, open or not. */
function current() {
  const store = cause();
  return typeof store === 'object' ? store : undefined;
}

/** Reports whether an event of Discord has caused the running code. The library's `ready` is none. */
function inEvent() {
  const event = current();
  return Boolean(event?.position || event?.fed);
}

/**
 * Keeps the current event open, and the current work unfinished, until a request has ended.
 * @template T
 * @param {Promise<T>} promise
 * @returns {Promise<T>} takes the place of promise, so that a rejection that nobody handles stays unhandled
 */
function track(promise) {
  if (current()?.seenByWait) reportUsed();
  const event = current()?.open ? current() : undefined;
  const work = currentWork();
  if (!event && !work) return promise;
  event?.retain('requests');
  if (work) work.requests++;
  const release = () => {
    event?.release('requests');
    if (work) work.requests--;
  };
  return promise.then(
    (value) => {
      release();
      return value;
    },
    (error) => {
      release();
      throw error;
    },
  );
}

/** Tells the node that the program logs out or exits on purpose, which finishes the events that it has begun. */
function quit() {
  if (current()?.failed) return current()?.makeFinal(true); // a crash, however orderly
  link.send({ op: 'quit', event: current()?.position, events: [...unreported] });
  unreported.clear();
}

module.exports = { RunningEvent, cause, count, current, inEvent, quit, runAs, track };
