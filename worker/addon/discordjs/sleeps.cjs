// Tells the timers that delay the program's loading from those of its loops and reminders.
'use strict';

/** A shorter sleep is a pause between the steps of a load, however often it comes. */
const MIN_LOOP_MS = 500;
/** A place that has slept for so long, and sleeps again, is a loop. */
const LOOP_AFTER_MS = 2000;
/** A longer sleep isn't waited for. */
const MAX_SLEEP_MS = 5000;

/**
 * @typedef {object} Sleep
 * @property {number} ms
 * @property {number} dueAt
 * @property {string} place the program's calls that led to it, innermost first
 * @property {boolean} inBackground neither it nor what follows it is a part of the start
 * @property {import('./timers.cjs').Timer} [timer]
 */

/** The timers that the program's own files have set during a start. */
class Sleeps {
  /** @type {Sleep[]} those that aren't in the background */
  #waitedFor = [];

  /**
   * @param {number} ms
   * @param {string[]} places
   * @returns {Sleep}
   */
  add(ms, places) {
    const place = places.map((one) => `${one}\n`).join('');
    const inLoop = ms >= MIN_LOOP_MS && ms <= MAX_SLEEP_MS && this.#sleptAt(place) >= LOOP_AFTER_MS;
    const sleep = { ms, dueAt: performance.now() + ms, place, inBackground: inLoop || ms > MAX_SLEEP_MS };
    if (!sleep.inBackground) this.#waitedFor.push(sleep);
    return sleep;
  }

  /** Returns those that haven't ended, and aren't in the background. */
  pending() {
    this.#waitedFor = this.#waitedFor.filter((sleep) => sleep.ms >= MIN_LOOP_MS || !sleep.timer?._destroyed);
    return this.#waitedFor.filter((sleep) => !sleep.timer?._destroyed);
  }

  /** @param {string} place the first round of a loop has more calls on its stack than the later ones */
  #sleptAt(place) {
    const now = performance.now();
    // A timer that sets the next one is still running, and may have been called a little early.
    const ended = this.#waitedFor.filter((sleep) => sleep.ms >= MIN_LOOP_MS && sleep.dueAt - now < MIN_LOOP_MS / 2);
    return ended.filter((sleep) => sleep.place.startsWith(place)).reduce((sum, sleep) => sum + sleep.ms, 0);
  }
}

module.exports = { Sleeps };
