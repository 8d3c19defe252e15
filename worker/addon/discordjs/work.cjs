// Follows all the asynchronous work that some code begins, whether that code awaits it or not. The add-on uses this to
// tell when the program's start is over, and when an event of a backlog has nothing left to do. The hooks cost time, so
// they are on only while a Work exists.
'use strict';

const {
  CAN_WATCH, PAUSES_MS, WorkState, contexts, currentContext, runIn, runningResource, watched,
} = require('./contexts.cjs');
const { addHooks } = require('./hooks.cjs');

/** @type {(() => void) | undefined} is set while the hooks are on */
let removeHooks;

/** All that some code has begun, and all that follows from it. */
class Work extends WorkState {
  /** @param {() => void} [onCallback] is called before each callback that belongs to the work */
  constructor(onCallback = () => {}) {
    super();
    this.onCallback = onCallback;
    watched.add(this);
    if (CAN_WATCH) removeHooks ??= addHooks();
  }

  /**
   * Runs code as a part of this work.
   * @template T
   * @param {() => T} code
   */
  run(code) {
    this.lastActiveAt = performance.now();
    return runIn({ work: this, kind: 'other', pausedMs: 0 }, code);
  }

  /** Makes the rest of the running callback a part of this work. */
  includeCaller() {
    if (!CAN_WATCH) return;
    const resource = runningResource();
    contexts.set(resource, { work: this, kind: 'other', pausedMs: 0 });
    // The main script's resource is also the current one outside of any callback, so it must not stay in this work.
    process.nextTick(() => contexts.delete(resource));
  }

  /** Returns the operations that haven't ended, without timers that were cleared or don't keep the process alive. */
  *pending() {
    for (const [resource, operation] of this.operations) {
      const isCancelled = contexts.get(resource)?.kind !== 'input' && !isLive(resource);
      if (!isCancelled) yield operation;
    }
  }

  /** Reports whether the work waits for an answer, or for a short timer of the program. */
  hasOperations() {
    return [...this.pending()].some(({ what, askedAt }) => askedAt > -Infinity || what === 'Immediate');
  }

  /**
   * Reports whether nothing is left of the work. It is always false in Bun, where that can't be seen. A child process
   * or a thread counts only if something awaits it, since it may go on for long, as one that plays a song does.
   */
  isIdle() {
    // If the work waits for an event, it isn't known which of the continuations does.
    return CAN_WATCH && !this.hasOperations() && (this.continuations.size === 0 || this.awaitsEvent);
  }

  /** Reports whether some of the work waits for an event or for a long timer, and so may never end. */
  mayNeverEnd() {
    return this.awaitsEvent || this.sleepsTooLong();
  }

  /** Reports whether some of the work waits for a timer that leads into the background, or has done so. */
  sleepsTooLong() {
    return this.hasGoneIntoBackground || [...this.longTimers].some(isLive);
  }

  /** Stops watching the work. After the last work, the hooks are removed. */
  stop() {
    watched.delete(this);
    this.operations.clear();
    this.continuations.clear();
    this.longTimers.clear();
    if (watched.size > 0) return;
    removeHooks?.();
    removeHooks = undefined;
  }
}

/** @param {any} timer */
function isLive(timer) {
  return !timer._destroyed && timer.hasRef?.() !== false;
}

/**
 * Runs code as a part of no work.
 * @template T
 * @param {() => T} code
 */
function outsideWork(code) {
  return currentContext() ? runIn(undefined, code) : code();
}

/**
 * Makes a request to Discord one operation of the current work. A wait for a rate limit is then no pause of that work.
 * @template T
 * @param {() => Promise<T>} request
 * @returns {Promise<T>}
 */
function asRequest(request) {
  const context = currentContext();
  if (!context || context.pausedMs > context.work.pausesMs) return request();
  const { work } = context;
  const promise = outsideWork(request);
  work.operations.set(promise, { what: 'requests to Discord', askedAt: Infinity });
  return promise.finally(() => {
    work.operations.delete(promise);
    work.lastActiveAt = performance.now();
  });
}

/**
 * Makes a timer of the program an operation of the current work, unless it leads into the background. The timers of
 * packages aren't operations: many packages keep setting one for as long as they run.
 * @param {import('./types.cjs').Timer} timer
 * @param {unknown} ms
 * @param {string} file the name of the file that has set the timer
 */
function notePause(timer, ms, file) {
  const context = currentContext();
  if (!context || context.pausedMs > context.work.pausesMs) return;
  const { work } = context;
  if (context.pausedMs + (Number(ms) || 0) > PAUSES_MS) {
    work.longTimers.add(timer);
    work.hasSleptTooOften ||= Number(ms) <= PAUSES_MS;
    work.onLongTimer(timer, Number(ms));
  } else {
    work.operations.set(timer, { what: `a timer in ${file}`, askedAt: Infinity });
  }
}

/** Is called when the running code begins to wait for an event of Discord. */
function noteWaitForEvent() {
  const work = currentContext()?.work;
  if (work) work.awaitsEvent = true;
}

// The type checker takes a class for a type only if it is exported in this form.
exports.Work = Work;
exports.asRequest = asRequest;
exports.isLive = isLive;
exports.noteWaitForEvent = noteWaitForEvent;
exports.notePause = notePause;
exports.outsideWork = outsideWork;
