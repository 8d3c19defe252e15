// Tells whether an event of a backlog waits for nothing but long sleeps, as a reminder does.
//
// No hook shows what the promise of an async function waits for. But each chain of such promises ends in one that
// `new Promise` has made. So only those are judged: each is either a sleep, or a wait for something else.
'use strict';

const { callSites } = require('./caller.cjs');
const { PAUSES_MS } = require('./contexts.cjs');

/** @typedef {import('./contexts.cjs').Context} Context */

/** How long the node waits for an event. A command that sleeps no longer may yet save what it has read before. */
const LONGEST_WORK_MS = 5000;
/** How many frames of a stack lead from a hook to the code that calls `new Promise`. */
const PROMISE_DEPTH = 8;
const TIMER_DEPTH = 10;
/** The files that make the promises of node:timers/promises. */
const NODE_SLEEPS = ['node:timers/promises', 'node:internal/per_context/primordials'];

/** @param {NodeJS.CallSite} site */
function isNewPromise(site) {
  return site.isConstructor() && site.getFunctionName() === 'Promise';
}

/** Sorts the promises of one Work. That takes a stack for each, which would be too slow for a program's start. */
class Sleeps {
  /** @type {WeakSet<Context>} the results of `new Promise` that are no sleeps */
  #waits = new WeakSet();
  /** @type {Context | undefined} the newest result of `new Promise` */
  #newest;
  #hasLongSleep = false;
  #hasChild = false;

  /**
   * Is called for each new async resource. A child process or a thread is no operation, and a promise that waits for
   * one under a time limit looks like a sleep. So a work that has started one is never taken to be asleep.
   * @param {string} type
   */
  noteResource(type) {
    this.#hasChild ||= type === 'PROCESSWRAP' || type === 'WORKER';
  }

  /**
   * Is called for each new promise that no `await` or `then` has made.
   * @param {Context} promise
   */
  notePromise(promise) {
    const sites = callSites(PROMISE_DEPTH);
    const index = sites.findIndex(isNewPromise);
    if (index < 0 || NODE_SLEEPS.includes(sites[index + 1]?.getFileName() ?? '')) return;
    this.#waits.add(promise);
    this.#newest = promise;
  }

  /**
   * Is called when the program sets a timer that leads into the background. Inside of `new Promise`, that is a sleep.
   * @param {import('./types.cjs').Timer} timer
   * @param {number} ms
   */
  noteLongTimer(timer, ms) {
    if (ms <= LONGEST_WORK_MS) return;
    if ('isSleep' in timer) {
      this.#hasLongSleep = true;
    } else if (this.#newest && callSites(TIMER_DEPTH).some(isNewPromise)) {
      this.#hasLongSleep = true;
      this.#waits.delete(this.#newest);
    }
  }

  /**
   * Reports whether an `await` or a `then` can be put down to a long sleep.
   * @param {Context} continuation
   */
  explains({ work, parent, pausedMs }) {
    if (!this.#hasLongSleep || this.#hasChild) return false;
    if (pausedMs > PAUSES_MS) return true;
    // Nothing is known of a promise from elsewhere, such as a lock's.
    return parent?.work === work && !this.#waits.has(parent);
  }
}

module.exports = { Sleeps };
