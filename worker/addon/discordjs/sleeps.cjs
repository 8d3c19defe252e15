// Tells the timers that delay the program's loading from those of its endless loops and reminders.
'use strict';

const { loopsAround } = require('./source.cjs');

/** A shorter sleep is a pause between the steps of a load, unless its own loop is endless. */
const MIN_LOOP_MS = 500;
/** A place that sleeps again so long after its first time repeats itself. Timers may be called a little early. */
const REPEATS_AFTER_MS = 1950;
/** A longer sleep would cost much, so it is judged at its first time. */
const LONG_MS = 5000;

/**
 * @typedef {object} Sleep
 * @property {number} dueAt
 * @property {boolean} inBackground neither it nor what follows it is a part of the start
 * @property {import('./types.cjs').Timer} [timer]
 */
/** @typedef {import('./stacks.cjs').Stack} Stack */

/** The timers that the program has set during a start. */
class Sleeps {
  /** @type {Sleep[]} those that call back. One that resolves a promise counts only while that is awaited. */
  #callbacks = [];
  /** @type {Map<string, number>} when each place has first slept, by the calls that led to it, innermost first */
  #firstAt = new Map();
  /** @type {Map<string, import('./source.cjs').Loop[]>} by the place of one call */
  #loops = new Map();

  /**
   * @param {number} ms
   * @param {Stack} stack
   * @param {Function} [callback] is given unless the timer resolves a promise
   * @returns {Sleep}
   */
  add(ms, stack, callback) {
    const inBackground = this.#isBackground(ms, stack, callback);
    const sleep = { dueAt: performance.now() + ms, inBackground };
    if (callback && !inBackground) this.#callbacks.push(sleep);
    return sleep;
  }

  /** @param {number} deadline reports whether a timer will call back before it */
  callsBackBefore(deadline) {
    this.#callbacks = this.#callbacks.filter((sleep) => !sleep.timer?._destroyed);
    return this.#callbacks.some((sleep) => sleep.dueAt <= deadline);
  }

  /**
   * @param {number} ms
   * @param {Stack} stack
   * @param {Function} [callback]
   */
  #isBackground(ms, stack, callback) {
    // A delay that a person has chosen is a round number. That of a reminder is computed from the clock.
    const isReminder = ms > LONG_MS && ms % 100 !== 0;
    if (isReminder) return true;
    // A timer with a callback doesn't hold up the loop in which it is set.
    const loops = callback ? [] : stack.awaiters.flatMap((frame) => this.#loopsAround(frame));
    if (ms < MIN_LOOP_MS) return Boolean(loops[0]?.endless);
    if (loops.length > 0) return loops.some((loop) => loop.endless);
    return (ms > LONG_MS && callsSetter(stack, callback)) || this.#repeats(stack);
  }

  /** @param {import('./stacks.cjs').Frame} frame */
  #loopsAround(frame) {
    const loops = this.#loops.get(frame.place) ?? loopsAround(frame);
    this.#loops.set(frame.place, loops);
    return loops;
  }

  /**
   * Finds the loops that the source doesn't show, such as a function that calls itself.
   * @param {Stack} stack the first round of a loop has more calls on it than the later ones
   */
  #repeats(stack) {
    const place = stack.places.map((one) => `${one}\n`).join('');
    const now = performance.now();
    if (!this.#firstAt.has(place)) this.#firstAt.set(place, now);
    return [...this.#firstAt].some(([earlier, at]) => earlier.startsWith(place) && now - at >= REPEATS_AFTER_MS);
  }
}

/**
 * Reports whether a timer's callback is, or names, the function that sets it.
 * @param {Stack} stack
 * @param {Function} [callback]
 */
function callsSetter(stack, callback) {
  const setter = stack.awaiters[0]?.name;
  if (!setter || !callback) return false;
  return `${callback.name} ${callback}`.split(/[^\w$]+/).includes(setter);
}

module.exports = { Sleeps };
