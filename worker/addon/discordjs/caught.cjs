// Tells the botnode node of the errors that listeners catch and print. Most bots wrap each command in `try`, so their
// errors never reach the add-on as exceptions.
'use strict';

const { isProxy } = require('node:util').types;
const { current, describeError } = require('./events.cjs');
const link = require('./link.cjs');
const { outsideWork } = require('./work.cjs');

/** The methods of console that count. console.debug doesn't, since it is for errors that the program expects. */
const METHODS = /** @type {const} */ (['error', 'warn', 'log', 'info']);
/** How deep the arguments are searched. It is as deep as console prints by default. */
const DEPTH = 2;
/** How many items of an array or object are searched. */
const WIDTH = 20;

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
 * Returns the errors among some values and their items.
 * @param {unknown[]} values
 * @param {number} depth
 * @returns {Error[]}
 */
function errorsIn(values, depth) {
  return values.flatMap((value) => {
    if (typeof value !== 'object' || value === null || isProxy(value)) return [];
    if (value instanceof Error) return [value];
    return depth > 0 ? errorsIn(itemsOf(value), depth - 1) : [];
  });
}

/** @param {unknown[]} printed the arguments of a method of console */
function reportErrors(printed) {
  const event = current();
  if (!event) return;
  try {
    for (const error of new Set(errorsIn(printed, DEPTH))) {
      outsideWork(() => link.send({ op: 'caught', event: event.position, ...describeError(error) }));
    }
  } catch {
    // An error's name or message may be a getter that throws. The program's call must not fail for that.
  }
}

/** Hooks console before the program runs, since a program may keep a method, as in `const { log } = console`. */
function watchConsole() {
  for (const name of METHODS) {
    console[name] = new Proxy(console[name], {
      apply(print, self, args) {
        const result = Reflect.apply(print, self, args);
        reportErrors(args);
        return result;
      },
    });
  }
}

module.exports = { watchConsole };
