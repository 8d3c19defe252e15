// Records what is known about a promise: which code has made it, and what it waits for. work.cjs makes a record for
// each promise while it watches some work. From the records, the add-on judges whether the program is still busy, or
// only waits for something that may never come.
//
// V8 makes a promise for each `await` and each `then`. Such a promise is called a continuation here, and the promise
// that it waits for is its parent.
'use strict';

const { runningRace } = require('./races.cjs');
const { awaitsSubscription, makesEndlessPromise } = require('./source.cjs');
const { Stack } = require('./stacks.cjs');

/**
 * How many frames of a stack are needed to get from the hook, through a function such as events.once, to the program.
 */
const DEPTH = 12;
/**
 * The names of a promise's methods. The queries of mongoose and knex have methods with these names too, which call
 * those of a promise.
 */
const THEN = /(?:^|\.)(?:then|catch|finally)$/;
const COMBINES = /^(?:all|allSettled|race|any)$/;
/**
 * Limits how many stacks are captured. Each takes some 30 µs and 1 KiB, and a program may make a promise for each row
 * of its database.
 */
const STACKS_PER_SECOND = 10_000;

let stacksLeft = 0;
let renewedAt = -Infinity;

/** @param {number} now */
function mayCaptureStack(now) {
  if (now - renewedAt >= 1000) {
    renewedAt = now;
    stacksLeft = STACKS_PER_SECOND;
  }
  stacksLeft--;
  return stacksLeft >= 0;
}

class PromiseRecord {
  madeAt = performance.now();
  settled = false;
  /** The promise's callback has begun. If that returns another promise, V8 calls back once more to wait for that. */
  called = false;
  /** A listener of the client or of a collector will resolve the promise, so it waits for an event of Discord. */
  awaitsEvent = false;
  /** @type {import('./sleeps.cjs').Sleep | undefined} the timer that will resolve the promise */
  sleep;
  /** @type {PromiseRecord | undefined} the parent, if it was made while work.cjs watched */
  parent;
  /** @type {PromiseRecord | undefined} the promise that was made just before this one, in the same callback */
  previous;
  /**
   * If a promise is resolved with another promise, V8 makes a helper promise to connect the two. For such a helper,
   * this is the record of the promise that is being resolved.
   * @type {PromiseRecord | undefined}
   */
  resolves;
  /** @type {boolean | undefined} the cached result of neverGoesOn */
  #neverGoesOn;
  /** The call of Promise.race or Promise.any that has made the promise. */
  #race = runningRace();

  /**
   * @param {boolean} continues the promise is a continuation, and so has a parent
   * @param {boolean} needsStack someone may ask which code has made the promise
   */
  constructor(continues, needsStack) {
    this.continues = continues;
    /** Without a stack, it is unknown which code has made the promise. */
    this.hasStack = needsStack && mayCaptureStack(this.madeAt);
    this.stack = new Stack(this.hasStack ? DEPTH : 0);
    if (this.#race) this.#race.result ??= this; // a race first makes the promise that it returns
  }

  /**
   * Reports whether the promise belongs to a Promise.race or Promise.any that has ended. Such a promise may never
   * settle, as when it waits for a timeout that has been cleared.
   * @returns {boolean}
   */
  hasLostRace() {
    return Boolean(this.#race ? this.#race.result?.settled : this.resolves?.hasLostRace());
  }

  /**
   * Reports whether the program's source shows that this continuation waits for ever: for the next item of a
   * subscription, or for a promise that nothing can settle.
   */
  neverGoesOn() {
    if (this.#neverGoesOn !== undefined) return this.#neverGoesOn;
    const maker = this.#maker();
    const parentMaker = this.parent && this.parent.#maker();
    if (maker?.source === 'program' && awaitsSubscription(maker)) {
      this.#neverGoesOn = true;
    } else {
      this.#neverGoesOn = parentMaker?.source === 'program' && makesEndlessPromise(parentMaker);
    }
    return this.#neverGoesOn;
  }

  /**
   * Reports whether this is an `await` or a `then` in the program's own files, or waits for a promise that those
   * return.
   */
  isOfProgram() {
    return this.#maker()?.source === 'program' || Boolean(this.resolves?.isDerived());
  }

  /**
   * Reports whether the promise only waits for other continuations of the program, which are counted by themselves.
   * That is true of the promise of the program's async function, and of the result of its `then` or Promise.all.
   * @returns {boolean}
   */
  isDerived() {
    if (this.#maker()?.source !== 'program') return false;
    if (this.#helpers().length === 0) return !this.continues; // `await` wraps a thenable in a promise with a parent
    return this.#madeBy(THEN) || this.#madeBy(COMBINES);
  }

  /** Returns the frame of the code that has asked for the promise. */
  #maker() {
    return this.stack.frames.at(this.#helpers().length);
  }

  /** Returns the frames between the hook and the maker: those of V8's own functions, and of methods such as `then`. */
  #helpers() {
    const { frames } = this.stack;
    const end = frames.findIndex((frame) => frame.source !== 'engine' && !THEN.test(frame.name));
    return end < 0 ? frames : frames.slice(0, end);
  }

  /**
   * Reports whether a function with one of these names has made the promise, on behalf of its caller.
   * @param {RegExp} names
   */
  #madeBy(names) {
    return this.#helpers().some((frame) => names.test(frame.name));
  }
}

module.exports = { PromiseRecord };
