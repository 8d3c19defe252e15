// Watches the program's calls of node:fs to find a state file: a file that the program has read or looked for, and
// later writes. If a second process of the bot ran at the same time, it would overwrite such a file with what it read
// at its own start. The first state file is reported to the node, which warns the operator. So is each one outside of
// the bot's folder: the bot must not start on a node that lacks it.
'use strict';

const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const { fileURLToPath } = require('node:url');
const { isProgramProcess } = require('./caller.cjs');
const { reportFinding } = require('./findings.cjs');
const link = require('./link.cjs');

/** Once this many paths are remembered, no more are added, and every file counts as read. */
const MAX_FILES = 10_000;

/** The most files outside of the bot's folder that a process reports. */
const MAX_OUTSIDE = 1000;

/** @type {Set<string>} those that have been reported */
const outside = new Set();

/**
 * How the program has looked at a path: it has read a file, checked whether a file exists, or listed a folder.
 * @typedef {'read' | 'checked' | 'listed'} Access
 */

/** @type {Map<string, Access>} by absolute path */
const seen = new Map();

/** @type {Set<string>} the state files so far, which needn't be judged again at each save */
const stateFiles = new Set();

/** The bot's folder is the working directory at the start of the process. */
const BOT_FOLDER = `${workingDirectory()}/`;

/** Files in these folders are not reported as being outside: temporary files would use up MAX_OUTSIDE. */
const NOT_OUTSIDE = [BOT_FOLDER, `${os.tmpdir()}/`];

/** For each kind of rule in notstate.txt, one expression that matches any of its patterns. */
const RULES = readRules();

function workingDirectory() {
  try {
    return process.cwd();
  } catch {
    return '/'; // the directory has been deleted
  }
}

/**
 * Reads notstate.txt, which lists the files that are never state. The node and the other add-on read it too.
 * @returns {Record<string, RegExp>}
 */
function readRules() {
  /** @type {Record<string, string[]>} */
  const expressions = {};
  for (const line of fs.readFileSync(path.join(__dirname, '../notstate.txt'), 'utf8').split('\n')) {
    const [first, ...patterns] = line.trim().split(/ +/);
    const [kind] = first.split(':');
    if (!kind || kind.startsWith('#')) continue;
    expressions[kind] ??= [];
    expressions[kind].push(...patterns.map(toExpression));
  }
  return Object.fromEntries(
    Object.entries(expressions).map(([kind, choices]) => [kind, new RegExp(`^(?:${choices.join('|')})$`, 'is')]),
  );
}

/** @param {string} pattern in which * stands for any text, and 0 for any digit */
function toExpression(pattern) {
  return pattern.replaceAll('.', '\\.').replaceAll('*', '.*').replaceAll('0', '\\d');
}

/**
 * Reports whether a folder with this name has no state, if it is inside the bot's folder.
 * @param {string} name
 */
function isFolderWithoutState(name) {
  const isForeign = RULES.foreign.test(name) && !RULES['not-foreign'].test(name);
  return isForeign || RULES.scratch.test(name);
}

/**
 * Reports whether a file may hold the bot's state, judging only by its path. Code, logs and caches never do.
 * @param {string} file an absolute path
 */
function mayBeState(file) {
  if (RULES.file.test(path.basename(file)) || RULES.system.test(file)) return false;
  if (file.split('/').some((name) => RULES.dependencies.test(name))) return false;
  // The other rules don't apply above the bot's folder, which may itself be in /tmp or in a hidden folder.
  if (!file.startsWith(BOT_FOLDER)) return true;
  const folders = file.slice(BOT_FOLDER.length).split('/').slice(0, -1);
  return !folders.some(isFolderWithoutState);
}

/**
 * Returns the absolute path that an argument of fs names, or undefined if the argument is no path.
 * @param {unknown} given
 */
function resolve(given) {
  const name = given instanceof URL ? fileURLToPath(given) : given;
  if (typeof name !== 'string' && !Buffer.isBuffer(name)) return undefined;
  return path.resolve(String(name));
}

/**
 * Returns a file's path with its symbolic links resolved. A release has links to the replicated files, and packages
 * that write a file atomically follow those links.
 * @param {string} file
 * @returns {string}
 */
function withoutLinks(file) {
  try {
    return fs.realpathSync.native(file);
  } catch { // the file may be about to be created
    const folder = path.dirname(file);
    return folder === file ? file : path.join(withoutLinks(folder), path.basename(file));
  }
}

/**
 * Remembers that the program has looked at a path.
 * @param {unknown} given
 * @param {Access} how
 */
function read(given, how) {
  const file = resolve(given);
  if (!file || seen.size >= MAX_FILES) return;
  // A check tells less than a read or a listing, so it replaces neither.
  const isKnown = how === 'checked' ? seen.has(file) : seen.get(file) === how;
  if (isKnown) return;
  // A folder matters if a file in it may be state.
  if (!mayBeState(how === 'listed' ? path.join(file, 'any') : file)) return;
  seen.set(file, how);
  seen.set(withoutLinks(file), how);
}

/**
 * Reports a file that the program changes as a state file, if the program has read it before or may have.
 * @param {unknown} given
 * @param {boolean} [appends]
 */
function write(given, appends) {
  const file = resolve(given);
  if (!file || stateFiles.has(file) || !mayBeState(file)) return;
  // Any JSON file may have been read: require and import read it by its real path, and look for it without fs.
  const mayBeRead = file.endsWith('.json') || seen.get(path.dirname(file)) === 'listed';
  const isState = seen.has(file) || (mayBeRead && !appends);
  if (isState || (seen.size >= MAX_FILES && !appends)) reportFinding('state_file', file);
  if (!isState) return;
  reportIfOutside(withoutLinks(file));
  if (stateFiles.size < MAX_FILES) stateFiles.add(file);
}

/** @param {string} file a state file's path, without symbolic links */
function reportIfOutside(file) {
  if (outside.has(file) || outside.size >= MAX_OUTSIDE) return;
  if (NOT_OUTSIDE.some((folder) => file.startsWith(folder))) return;
  outside.add(file);
  link.sendReport({ op: 'wrote', what: file }, isProgramProcess());
}

/**
 * Notes the opening of a file as a read, a write or both, as its flags say.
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

/**
 * What to note for each function of fs, given its first three arguments.
 * @type {Record<string, (file: unknown, second: any, third: any) => void>}
 */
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
 * Replaces the function owner[name] with one that first calls note with the same arguments.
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
        note(args[0], args[1], args[2]);
      } catch {
        // The original function reports a bad argument itself, and also a working directory that is gone.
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

module.exports = { mayBeState, watchFiles };
