// Finds the file that has called one of the add-on's hooks, and tells the bot's own code (the program) from that of
// installed packages. Many hooks only concern what the program itself does.
'use strict';

const { realpathSync } = require('node:fs');

/** The files whose frames may lie on the stack between a hook and its real caller. */
const BETWEEN = [
  '', '[native code]', 'node:events', 'node:domain',
  ...['caller', 'sigterm', 'timers', 'waits'].map((name) => `${__dirname}/${name}.cjs`),
];
const EMITTER_OF_15 = '/@vladfrangu/async_event_emitter/';

/** How many frames of a stack lead from a hook to the code that calls `new Promise`. */
const PROMISE_DEPTH = 11;

/** @type {Map<string, boolean>} the cached results of isProgram, by file */
const known = new Map();

/**
 * Returns the innermost frames of the stack, beginning with this function's own.
 * @param {number} depth
 */
function callSites(depth) {
  const { prepareStackTrace, stackTraceLimit } = Error;
  Error.prepareStackTrace = (_, sites) => sites; // makes `stack` an array of frames in place of a text
  Error.stackTraceLimit = depth;
  const sites = /** @type {NodeJS.CallSite[]} */ (/** @type {unknown} */ (new Error().stack));
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  return sites;
}

/**
 * Returns the file that has called the running hook, or '' if Node.js or the add-on has called it.
 * @param {number} depth how many frames of the stack to look at. Each takes time.
 */
function caller(depth = 10) {
  const files = callSites(depth + 1).map((site) => site.getFileName() ?? '');
  const found = files.find((file) => !BETWEEN.includes(file) && !file.includes(EMITTER_OF_15)) ?? '';
  return found.startsWith('node:') || found.startsWith(__dirname) ? '' : found;
}

/** Reports whether the running hook was called while the function of a `new Promise` runs. */
function isInNewPromise() {
  return callSites(PROMISE_DEPTH).some((site) => site.isConstructor() && site.getFunctionName() === 'Promise');
}

/**
 * Reports whether a file is the program's own, and belongs to no installed package.
 * @param {string} file
 */
function isProgram(file) {
  if (!known.has(file)) known.set(file, isOutsidePackages(file));
  return Boolean(known.get(file));
}

/** Reports whether this process runs one of the program's own files, and not a tool such as npm. */
function isProgramProcess() {
  return isProgram(process.argv[1] ?? '');
}

/** @param {string} file */
function isOutsidePackages(file) {
  const packaged = /\/node_modules\/|\/\.pnp\.|\/(?:yarn|pnpm|corepack)[^/]*\//;
  if (!file || packaged.test(file)) return false;
  try {
    return !packaged.test(realpathSync(file)); // a tool's command is a link into its package
  } catch {
    return true; // the name is a URL, or that of a script without its extension
  }
}

module.exports = { caller, isInNewPromise, isProgram, isProgramProcess };
