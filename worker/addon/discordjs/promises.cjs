// What is known about a promise that was made while work.cjs watched: who made it, and what it waits for.
//
// V8 makes a promise for each `await` and each `then`. Such a continuation has the awaited promise as its parent.
'use strict';

const { Stack } = require('./stacks.cjs');

/** How many frames lead from the hook, through a function such as events.once, to the program. */
const DEPTH = 12;
/** Queries of mongoose and knex have these methods too, and call those of a promise. */
const THEN = /(?:^|\.)(?:then|catch|finally)$/;
const COMBINES = /^(?:all|allSettled|race|any)$/;
const RACES = /^(?:race|any)$/;

class PromiseRecord {
  stack = new Stack(DEPTH);
  settled = false;
  /** Its callback has begun. If that returns a promise, V8 calls back once more to wait for it. */
  called = false;
  /** A listener of the client or of a collector will resolve it. */
  awaitsEvent = false;
  /** @type {import('./sleeps.cjs').Sleep | undefined} the timer that resolves it */
  sleep;
  /** @type {PromiseRecord | undefined} the parent, if that was made while work.cjs watched */
  parent;
  /** @type {PromiseRecord | undefined} the promise that was made before it, in the same callback */
  previous;
  /** @type {PromiseRecord | undefined} it was made to resolve this one, which has been resolved with a promise */
  resolves;

  /** @param {boolean} continues it has a parent */
  constructor(continues) {
    this.continues = continues;
  }

  /**
   * Reports whether it is a part of a Promise.race that has ended. A time limit that was cleared never settles.
   * @returns {boolean}
   */
  hasLostRace() {
    if (!this.#madeBy(RACES)) return Boolean(this.resolves?.hasLostRace());
    // The race's own promise is the first that its call has made.
    const { previous } = this;
    const sameCall = previous && previous.#madeBy(RACES) && previous.#maker()?.place === this.#maker()?.place;
    return sameCall ? previous.hasLostRace() : this.settled;
  }

  /** Reports whether it is an `await` or a `then` in the program's own files, or a promise that those return. */
  isOfProgram() {
    return this.#maker()?.source === 'program' || Boolean(this.resolves?.isDerived());
  }

  /**
   * Reports whether it only waits for continuations of the program, as the promise of its async function does.
   * @returns {boolean}
   */
  isDerived() {
    if (this.#maker()?.source !== 'program') return false;
    if (this.#helpers().length === 0) return !this.continues; // `await` wraps a thenable in a promise with a parent
    return this.#madeBy(THEN) || this.#madeBy(COMBINES);
  }

  /** Returns the frame that has asked for the promise. */
  #maker() {
    return this.stack.frames.at(this.#helpers().length);
  }

  /** Returns the frames between the hook and the maker. */
  #helpers() {
    const { frames } = this.stack;
    const end = frames.findIndex((frame) => frame.source !== 'engine' && !THEN.test(frame.name));
    return end < 0 ? frames : frames.slice(0, end);
  }

  /** @param {RegExp} names */
  #madeBy(names) {
    return this.#helpers().some((frame) => names.test(frame.name));
  }
}

module.exports = { PromiseRecord };
