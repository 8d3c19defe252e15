// Captures stacks that are read later, if at all. Reading one takes several times as long as capturing it.
'use strict';

const { isProgram } = require('./caller.cjs');

/**
 * @typedef {object} Frame
 * @property {string} name the function's
 * @property {'program' | 'engine' | 'other'} source the engine has Promise and its methods
 * @property {string} place the file, line and column
 */

const HOOKS = /^node:internal\/(?:async|promise)_hooks$/;

class Stack {
  /** @type {Error | undefined} */
  #error;
  /** @type {Frame[]} */
  #frames = [];

  /** @param {number} depth how many frames to keep, with those of the add-on */
  constructor(depth) {
    const limit = Error.stackTraceLimit;
    Error.stackTraceLimit = depth;
    this.#error = new Error();
    Error.stackTraceLimit = limit;
  }

  /** The calls that were running, innermost first, without the hooks that have captured them. */
  get frames() {
    if (this.#error) this.#frames = readFrames(this.#error);
    this.#error = undefined;
    return this.#frames;
  }

  /** The places of the program's own frames. */
  get places() {
    return this.frames.filter((frame) => frame.source === 'program').map((frame) => frame.place);
  }
}

/** @param {Error} error */
function readFrames(error) {
  const prepare = Error.prepareStackTrace;
  Error.prepareStackTrace = (_, sites) => sites;
  const sites = /** @type {unknown} */ (error.stack);
  Error.prepareStackTrace = prepare;
  if (!Array.isArray(sites)) return [];
  const running = sites.filter((site) => !site.isAsync());
  const first = running.findIndex((site) => !isHook(site.getFileName() ?? ''));
  return first < 0 ? [] : running.slice(first).map(describe);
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
  const file = site.getFileName();
  const name = site.getFunctionName() ?? '';
  if (!file) return { name, source: 'engine', place: '' };
  const own = !file.startsWith('node:') && !file.startsWith(__dirname) && isProgram(file);
  const place = `${file}:${site.getLineNumber()}:${site.getColumnNumber()}`;
  return { name, source: own ? 'program' : 'other', place };
}

module.exports = { Stack };
