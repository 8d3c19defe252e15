// Captures stacks that are read later, if at all. Reading one takes several times as long as capturing it.
'use strict';

const { isProgram } = require('./caller.cjs');

/**
 * @typedef {object} Frame
 * @property {string} name the function's
 * @property {'program' | 'engine' | 'other'} source the engine has Promise and its methods
 * @property {boolean} suspended it isn't running, but awaits the frame before it
 * @property {string} file
 * @property {number} offset in the file's text
 * @property {string} place the file and the offset
 * @property {number} functionLine where its function begins, counted from 1 like the column
 * @property {number} functionColumn
 */

const HOOKS = /^node:internal\/(?:async|promise)_hooks$/;

class Stack {
  /** @type {Error | undefined} */
  #error;
  /** @type {Frame[]} */
  #frames = [];

  /** @param {number} depth how many frames to keep, with those of the add-on. 0 costs nothing. */
  constructor(depth) {
    if (depth === 0) return;
    const limit = Error.stackTraceLimit;
    Error.stackTraceLimit = depth;
    this.#error = new Error();
    Error.stackTraceLimit = limit;
  }

  /** The calls that were running, innermost first, without the hooks that have captured them. */
  get frames() {
    return this.#read().filter((frame) => !frame.suspended);
  }

  /** The program's own calls that were running, and then its async functions that awaited those. */
  get awaiters() {
    return this.#read().filter((frame) => frame.source === 'program');
  }

  /** The places of the program's own frames. */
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
  Error.prepareStackTrace = (_, sites) => sites;
  const sites = /** @type {unknown} */ (error.stack);
  Error.prepareStackTrace = prepare;
  if (!Array.isArray(sites)) return [];
  const first = sites.findIndex((site) => !isHook(site.getFileName() ?? ''));
  return first < 0 ? [] : sites.slice(first).map(describe);
}

/** @param {string} file */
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
