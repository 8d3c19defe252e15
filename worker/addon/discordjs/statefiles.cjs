// Finds state files: those that the program has read or looked for, and later writes. A second process would
// overwrite them with what it read at its start.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { fileURLToPath } = require('node:url');
const { isFound, reportFinding } = require('./findings.cjs');

/** Code, logs, locks, and the files of tools and of the system. */
const NO_STATE = new RegExp([
  String.raw`\.(?:[cm]?[jt]sx?|node|wasm|map|log|lock|pid|pem|crt)$`,
  String.raw`/(?:package\.json|tsconfig[^/]*\.json|\.env[^/]*)$`,
  String.raw`/(?:node_modules|\.yarn|tsx-\d+)(?:/|$)`,
  '^/(?:proc|sys|dev(?!/shm)|usr/(?:bin|lib|share))/',
].join('|'));
/** Past this many files, every file counts as read. */
const MAX_FILES = 10_000;

/** @type {Map<string, 'read' | 'checked' | 'listed'>} */
const seen = new Map();

/** @param {unknown} given returns its absolute path, unless it can't be a state file */
function resolve(given) {
  const name = given instanceof URL ? fileURLToPath(given) : given;
  if (typeof name !== 'string' && !Buffer.isBuffer(name)) return undefined;
  const file = path.resolve(String(name));
  return NO_STATE.test(file) ? undefined : file;
}

/** @param {string} file returns it without links. A release has links to its files, which atomic writers follow. */
function withoutLinks(file) {
  try {
    return fs.realpathSync.native(file);
  } catch {
    return file;
  }
}

/**
 * @param {unknown} given
 * @param {'read' | 'checked' | 'listed'} how
 */
function read(given, how) {
  const file = resolve(given);
  if (!file) return;
  if (seen.size < MAX_FILES && seen.get(file) !== how && (how !== 'checked' || !seen.has(file))) {
    seen.set(file, how).set(withoutLinks(file), how);
  }
}

/**
 * @param {unknown} given
 * @param {boolean} [appends]
 */
function write(given, appends) {
  const file = resolve(given);
  if (!file) return;
  // require and import read JSON by its real path, and look for it without fs.
  const mayBeRead = file.endsWith('.json') || seen.get(path.dirname(file)) === 'listed' || seen.size >= MAX_FILES;
  if (seen.has(file) || (mayBeRead && !appends)) reportFinding('state_file', file);
}

/**
 * @param {unknown} file
 * @param {unknown} flags
 */
function open(file, flags) {
  let mode = typeof flags === 'string' ? flags : 'r';
  if (typeof flags === 'number') {
    const { O_APPEND, O_RDWR, O_WRONLY } = fs.constants;
    if (flags & O_RDWR) mode = 'r+';
    if (flags & O_WRONLY) mode = flags & O_APPEND ? 'a' : 'w';
  }
  if (/r|a\+/.test(mode)) read(file, 'read');
  if (/[wa+]/.test(mode)) write(file, mode.includes('a'));
}

/** @type {Record<string, (file: unknown, second: any, third: any) => void>} */
const CALLS = {
  open,
  readFile: (file) => read(file, 'read'),
  exists: (file) => read(file, 'checked'),
  access: (file) => read(file, 'checked'),
  stat: (file) => read(file, 'checked'),
  readdir: (file) => read(file, 'listed'),
  writeFile: (file, _, options) => open(file, options?.flag ?? 'w'),
  appendFile: (file) => write(file, true),
  rename: (_, to) => write(to),
  unlink: (file) => write(file),
  rm: (file) => write(file),
  copyFile: (_, to) => write(to),
};

/**
 * @param {any} owner
 * @param {string} name
 * @param {(typeof CALLS)[string]} note
 */
function watch(owner, name, note) {
  if (!owner[name]) return;
  // A proxy keeps the function's properties, which util.promisify reads.
  owner[name] = new Proxy(owner[name], {
    apply(original, self, args) {
      try {
        if (!isFound('state_file')) note(args[0], args[1], args[2]);
      } catch {
        // The original reports a bad argument, or a working directory that is gone.
      }
      return Reflect.apply(original, self, args);
    },
  });
}

function watchFiles() {
  for (const [name, note] of Object.entries(CALLS)) {
    watch(fs, name, note);
    watch(fs, `${name}Sync`, note);
    watch(fs.promises, name, note);
  }
}

module.exports = { watchFiles };
