// Captures the call stack at which the program makes a promise or sets a timer. A stack is turned into frames only when
// it is needed, since that takes several times as long as capturing it, and most stacks are never needed.
'use strict';

const { isProgram } = require('./caller.cjs');

/**
 * One call on a stack.
 * @typedef {object} Frame
 * @property {string} name the function's name
 * @property {'program' | 'engine' | 'other'} source whose code it is: the bot's own, that of V8 (such as Promise and
 *   its methods), or that of Node.js, a package or the add-on
 * @property {boolean} suspended the function isn't running, but awaits the frame before it
 * @property {string} file
 * @property {number} offset of the call in the file's text
 * @property {string} place the file and the offset, as one key
 * @property {number} functionLine where the function begins; lines and columns are counted from 1
 * @property {number} functionColumn
 */

const HOOKS = /^node:internal\/(?:async|promise)_hooks$/;
/** The file whose functions stand between Promise.race and its caller. */
const RACE_WRAPPERS = require.resolve('./races.cjs');

class Stack {
  /** @type {Error | undefined} */
  #error;
  /** @type {Frame[]} */
  #frames = [];

  /**
   * Captures the caller's stack.
   * @param {number} depth how many frames to keep, including those of the add-on. With 0 it costs nothing.
   */
  constructor(depth) {
    if (depth === 0) return;
    const limit = Error.stackTraceLimit;
    Error.stackTraceLimit = depth;
    this.#error = new Error();
    Error.stackTraceLimit = limit;
  }

  /** The calls that were running, innermost first, without the hooks that have captured the stack. */
  get frames() {
    return this.#read().filter((frame) => !frame.suspended);
  }

  /** The program's own calls that were running, followed by its async functions that were awaiting those calls. */
  get awaiters() {
    return this.#read().filter((frame) => frame.source === 'program');
  }

  /** The places of the program's own calls that were running. */
  get places() {
    return this.frames.filter((frame) => frame.source === 'program').map((frame) => frame.place);
  }

  #read() {
    if (this.#error) this.#frames = readFrames(this.#error);
    this.#error = undefined;
    return this.#frames;
  }
}

/** @param {Error} error */
function readFrames(error) {
  const prepare = Error.prepareStackTrace;
  Error.prepareStackTrace = (_, sites) => sites; // makes `stack` an array of frames in place of a text
  const sites = /** @type {unknown} */ (error.stack);
  Error.prepareStackTrace = prepare;
  if (!Array.isArray(sites)) return [];
  const first = sites.findIndex((site) => !isHook(site.getFileName() ?? ''));
  if (first < 0) return [];
  return sites.slice(first).map(describe).filter((frame) => frame.file !== RACE_WRAPPERS);
}

/**
 * Reports whether a file is one of those, of Node.js or the add-on, that run between the program and the capture.
 * @param {string} file
 */
function isHook(file) {
  return HOOKS.test(file) || /^\/(?:stacks|promises|work|loading|sleeps)\.cjs$/.test(file.replace(__dirname, ''));
}

/**
 * @param {NodeJS.CallSite} site
 * @returns {Frame}
 */
function describe(site) {
  const file = site.getFileName() ?? '';
  const offset = site.getPosition();
  return {
    name: site.getFunctionName() ?? '',
    source: sourceOf(file),
    suspended: site.isAsync(),
    file,
    offset,
    place: file && `${file}:${offset}`,
    functionLine: site.getEnclosingLineNumber() ?? 1,
    functionColumn: site.getEnclosingColumnNumber() ?? 1,
  };
}

/** @param {string} file */
function sourceOf(file) {
  if (!file) return 'engine';
  if (file.includes('/node_modules/tslib/')) return 'program'; // its __awaiter stands for the program's `await`
  const own = !file.startsWith('node:') && !file.startsWith(__dirname) && isProgram(file);
  return own ? 'program' : 'other';
}

module.exports = { Stack };
