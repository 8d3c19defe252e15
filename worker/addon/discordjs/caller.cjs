// Tells the program's own code from that of packages.
'use strict';

const { realpathSync } = require('node:fs');

/** What lies between a caller and its hook on the stack. */
const BETWEEN = [
  '', '[native code]', 'node:events', 'node:domain',
  ...['caller', 'sigterm', 'timers', 'waits'].map((name) => `${__dirname}/${name}.cjs`),
];

/** @type {Map<string, boolean>} the answers of isProgram */
const known = new Map();

/**
 * Returns the file that has called a hook, or '' if that was Node.js or the add-on.
 * @param {number} depth how many frames to look at. Each takes time.
 */
function caller(depth = 10) {
  const { prepareStackTrace, stackTraceLimit } = Error;
  Error.prepareStackTrace = (_, sites) => sites;
  Error.stackTraceLimit = depth;
  const sites = /** @type {NodeJS.CallSite[]} */ (/** @type {unknown} */ (new Error().stack));
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  const files = sites.map((site) => site.getFileName() ?? '');
  const found = files.find((file) => !BETWEEN.includes(file)) ?? '';
  return found.startsWith('node:') || found.startsWith(__dirname) ? '' : found;
}

/**
 * Reports whether a file belongs to no installed package.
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
    return true; // a URL, or a script that was named without its extension
  }
}

module.exports = { caller, isProgram, isProgramProcess };
