// Decides by a file's path whether the file may hold the bot's state. Code, logs, caches and the like never do.
// The rules are in ../notstate.txt, which explains them. The node and the add-on for Python read the same file.
'use strict';

const { readFileSync } = require('node:fs');
const path = require('node:path');

/** The bot's folder is the working directory at the start of the process. */
const BOT_FOLDER = `${workingDirectory()}/`;

/** For each kind of rule, one expression that matches any of its patterns. */
const RULES = readRules();

function workingDirectory() {
  try {
    return process.cwd();
  } catch {
    return '/'; // the directory has been deleted
  }
}

/** @returns {Record<string, RegExp>} */
function readRules() {
  /** @type {Record<string, string[]>} */
  const expressions = {};
  for (const line of readFileSync(path.join(__dirname, '../notstate.txt'), 'utf8').split('\n')) {
    const [kind, ...patterns] = line.trim().split(/ +/);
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

/** @param {string} file an absolute path */
function mayBeState(file) {
  if (RULES.file.test(path.basename(file)) || RULES.system.test(file)) return false;
  if (file.split('/').some((name) => RULES.dependencies.test(name))) return false;
  // The other rules don't apply above the bot's folder, which may itself be in /tmp or in a hidden folder.
  if (!file.startsWith(BOT_FOLDER)) return true;
  const folders = file.slice(BOT_FOLDER.length).split('/').slice(0, -1);
  return !folders.some(isFolderWithoutState);
}

module.exports = { mayBeState };
