// Tells which call of Promise.race or Promise.any is running. Such a call waits for each of the promises that it is
// given, and some of those may never settle, such as a time limit that has been cleared. These waits are no work once
// the race has ended.
'use strict';

/**
 * One call of Promise.race or Promise.any.
 * @typedef {object} Race
 * @property {{ settled?: boolean }} [result] the context of the promise that the call returns
 */

/** A program may replace the global Promise with a package's, whose functions take other arguments. */
const NativePromise = Promise;

/** @type {Race | undefined} */
let running;

/** Returns the race whose call is running, if there is one. */
function runningRace() {
  return running;
}

/**
 * Hands a race its promises. An iterator may run the program's code for each of them, which is no part of the race.
 * @param {Iterable<unknown>} promises
 * @param {Race} race
 */
function* iterateOutside(promises, race) {
  running = undefined;
  for (const promise of promises) {
    running = race;
    yield promise;
    running = undefined;
  }
}

/**
 * Wraps one of the two functions, and returns a function that restores it.
 * @param {'race' | 'any'} name
 */
function watch(name) {
  const original = NativePromise[name];
  /** @this {unknown} */
  function watched(/** @type {Iterable<unknown>} */ promises) {
    const outer = running;
    running = {};
    try {
      return Reflect.apply(original, this, [iterateOutside(promises, running)]);
    } finally {
      running = outer;
    }
  }
  Reflect.set(NativePromise, name, watched);
  return () => {
    // A package may have wrapped it meanwhile.
    if (NativePromise[name] === watched) Reflect.set(NativePromise, name, original);
  };
}

/** Begins to watch for races, and returns a function that ends that. */
function watchRaces() {
  const restorers = [watch('race'), watch('any')];
  return () => restorers.forEach((restore) => restore());
}

module.exports = { runningRace, watchRaces };
