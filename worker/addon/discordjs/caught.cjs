// Tells the botnode node of the errors that the program catches and prints. Most bots wrap each command in `try`, so
// their errors never reach the add-on as exceptions. A listener's logger may print only the stack's text.
'use strict';

const { subscribe } = require('node:diagnostics_channel');
const { setTimeout } = require('node:timers');
const { isProxy } = require('node:util').types;
const { ERROR_LENGTH, current, describeError, thrown } = require('./events.cjs');
const link = require('./link.cjs');
const { traceIn } = require('./traces.cjs');
const { outsideWork } = require('./work.cjs');

/** The methods of console. console.debug doesn't count, since it is for errors that the program expects. */
const METHODS = /** @type {const} */ (['error', 'warn', 'log', 'info', 'debug']);
/** The same level in pino. */
const PINO_DEBUG = 20;
/** How deep the arguments are searched. It is as deep as console prints by default. */
const DEPTH = 2;
/** How many items of an array or object are searched. */
const WIDTH = 20;
/** How long an error outside of events waits to be reported. One that ends the process is listed as the crash. */
const SURVIVAL_MS = 1000;
/** How many errors may wait to be reported. Further ones aren't counted. */
const MAX_WAITING = 200;

/** @type {WeakSet<Error>} the errors that have been printed. One may be printed several times on its way up. */
const seen = new WeakSet();
/** @type {WeakSet<object>} the events that have got an error after they were finished */
const hadLateError = new WeakSet();
let waiting = 0;
/** A method of console is writing to a stream. Its arguments are searched, and so its text isn't. */
let isInConsole = false;
/** The line that pino has made last. It has been searched, and may reach a stream next. */
let lineOfPino = '';

/**
 * Returns the items of an array or a plain object. Other objects have none: an error in a field of a client or a
 * connection is no error of this listener. No getter is called, so that none of the program's code runs.
 * @param {object} value
 * @returns {unknown[]}
 */
function itemsOf(value) {
  /** @param {string | number} key */
  const item = (key) => Object.getOwnPropertyDescriptor(value, key)?.value;
  if (Array.isArray(value)) return Array.from({ length: Math.min(value.length, WIDTH) }, (_, i) => item(i));
  const prototype = Object.getPrototypeOf(value);
  if (prototype !== null && prototype !== Object.prototype) return [];
  return Object.keys(value).slice(0, WIDTH).map(item);
}

/**
 * Returns the errors and the strings among some values and their items.
 * @param {unknown[]} values
 * @param {number} depth
 * @returns {(Error | string)[]}
 */
function leavesOf(values, depth) {
  return values.flatMap((value) => {
    if (typeof value === 'string') return [value];
    if (typeof value !== 'object' || value === null || isProxy(value)) return [];
    if (value instanceof Error) return [value];
    return depth > 0 ? leavesOf(itemsOf(value), depth - 1) : [];
  });
}

/**
 * Reports an error outside of any event, as one while the program loads, or in a timer.
 * @param {Error} error
 */
function reportBackground(error) {
  if (seen.has(error) || waiting === MAX_WAITING) return;
  const message = { op: 'background', ...describeError(error) };
  seen.add(error);
  waiting++;
  const send = () => {
    if (!link.isOpen()) { // the program hasn't logged in yet
      timer.refresh();
      return;
    }
    waiting--;
    if (!thrown.has(error)) link.send(message);
  };
  const timer = outsideWork(() => setTimeout(send, SURVIVAL_MS).unref());
}

/**
 * Returns the position of the event to which an error that is printed now belongs, if any. A finished event gets only
 * one more error. Further ones are those of something that it has left running, such as an interval.
 */
function claimPosition() {
  const event = current();
  if (!event || hadLateError.has(event)) return undefined;
  if (!event.open) hadLateError.add(event);
  return event.position;
}

/**
 * Reports the stack trace in a text, if a listener has printed one.
 * @param {string} text
 */
function reportTrace(text) {
  try {
    const trace = current()?.position ? traceIn(text) : undefined;
    const event = trace && claimPosition();
    if (event) outsideWork(() => link.send({ op: 'caught', event, ...trace, why: trace.why.slice(0, ERROR_LENGTH) }));
  } catch {
    // The text only looks like JSON, or like a URL. The program's call must not fail for that.
  }
}

/** @param {unknown[]} printed the arguments of a method of console */
function reportErrors(printed) {
  try {
    const leaves = [...new Set(leavesOf(printed, DEPTH))];
    const errors = leaves.filter((leaf) => typeof leaf !== 'string');
    if (errors.length === 0) leaves.map(String).forEach(reportTrace);
    for (const error of errors) {
      const event = claimPosition();
      if (event) {
        seen.add(error);
        outsideWork(() => link.send({ op: 'caught', event, ...describeError(error) }));
      } else {
        reportBackground(error);
      }
    }
  } catch {
    // An error's name or message may be a getter that throws. The program's call must not fail for that.
  }
}

/**
 * Takes what the program has written to standard output or standard error.
 * @param {string | Uint8Array} written
 */
function noteWritten(written) {
  if (!isInConsole && typeof written === 'string' && written !== lineOfPino) reportTrace(written);
}

/** Hooks console before the program runs, since a program may keep a method, as in `const { log } = console`. */
function watchConsole() {
  for (const name of METHODS) {
    console[name] = new Proxy(console[name], {
      apply(print, self, args) {
        const wasInConsole = isInConsole;
        isInConsole = true;
        try {
          Reflect.apply(print, self, args);
        } finally {
          isInConsole = wasInConsole;
        }
        if (name !== 'debug') reportErrors(args);
      },
    });
  }
}

/** pino may hand its lines to another thread, or write them to a file descriptor. But it publishes each one. */
function watchPino() {
  subscribe('tracing:pino_asJson:end', (/** @type {any} */ call) => {
    if (typeof call.result !== 'string') return;
    lineOfPino = call.result;
    if (call.arguments?.[2] > PINO_DEBUG) reportTrace(lineOfPino);
  });
}

function watchLoggers() {
  watchConsole();
  watchPino();
}

module.exports = { noteWritten, watchLoggers };
