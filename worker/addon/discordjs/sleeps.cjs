// Judges the timers that the program sets during its start. The botnode node sends no events until the program has
// loaded, and a timer may be a step of that loading. Or it may be in the background: the sleep of an endless loop, or a
// reminder for later. Waiting for such a timer would only delay the bot.
'use strict';

const { loopsAround } = require('./source.cjs');

/**
 * A sleep shorter than this is taken for a pause between two steps of loading, unless its innermost loop is endless.
 */
const MIN_LOOP_MS = 500;
/**
 * Code that sleeps again at the same place this long after its first sleep is taken for an endless loop. The value is a
 * little under 2 s, since timers may be called early.
 */
const REPEATS_AFTER_MS = 1950;
/** Waiting for a longer sleep to repeat would take too long, so such a sleep is judged at its first time. */
const LONG_MS = 5000;

/**
 * A timer that the program has set during its start.
 * @typedef {object} Sleep
 * @property {number} dueAt by performance.now()
 * @property {boolean} inBackground neither the sleep nor the code after it is a part of the start
 * @property {import('./types.cjs').Timer} [timer]
 */
/** @typedef {import('./stacks.cjs').Stack} Stack */

/** The timers that the program has set during a start. */
class Sleeps {
  /**
   * The sleeps that end with a callback. A sleep that resolves a promise isn't here: it counts only while that promise
   * is awaited.
   * @type {Sleep[]}
   */
  #callbacks = [];
  /**
   * When the program first slept at each place. The key is the list of calls that led there, innermost first.
   * @type {Map<string, number>}
   */
  #firstAt = new Map();
  /** @type {Map<string, import('./source.cjs').Loop[]>} the cached loops around each call, by its place */
  #loops = new Map();

  /**
   * Notes a timer that the program is setting, and decides whether it is in the background.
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

  /**
   * Reports whether a timer that isn't in the background will call back before a time.
   * @param {number} deadline by performance.now()
   */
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
    // A delay that a person has chosen is a round number. The delay of a reminder is computed from the clock.
    const isReminder = ms > LONG_MS && ms % 100 !== 0;
    if (isReminder) return true;
    // A timer with a callback doesn't hold up the loop in which it is set.
    const loops = callback ? [] : stack.awaiters.flatMap((frame) => this.#loopsAround(frame));
    if (ms < MIN_LOOP_MS) return Boolean(loops[0]?.endless);
    if (loops.length > 0) return loops.some((loop) => loop.endless);
    const setsItselfAgain = ms > LONG_MS && callsSetter(stack, callback);
    return setsItselfAgain || this.#repeats(stack);
  }

  /** @param {import('./stacks.cjs').Frame} frame */
  #loopsAround(frame) {
    const loops = this.#loops.get(frame.place) ?? loopsAround(frame);
    this.#loops.set(frame.place, loops);
    return loops;
  }

  /**
   * Reports whether the program has been sleeping at this place for REPEATS_AFTER_MS. That finds the loops that the
   * source doesn't show, such as a function that calls itself. The first round of such a loop has more calls on its
   * stack than the later ones, so only the beginning of the stacks is compared.
   * @param {Stack} stack
   */
  #repeats(stack) {
    const place = stack.places.map((one) => `${one}\n`).join('');
    const now = performance.now();
    if (!this.#firstAt.has(place)) this.#firstAt.set(place, now);
    return [...this.#firstAt].some(([earlier, at]) => earlier.startsWith(place) && now - at >= REPEATS_AFTER_MS);
  }
}

/**
 * Reports whether a timer's callback is the function that sets the timer, or has that function's name in its source.
 * @param {Stack} stack
 * @param {Function} [callback]
 */
function callsSetter(stack, callback) {
  const setter = stack.awaiters[0]?.name;
  if (!setter || !callback) return false;
  return `${callback.name} ${callback}`.split(/[^\w$]+/).includes(setter);
}

module.exports = { Sleeps };
