// Describes how a manager's child is started, in a form that holds on any machine, and for any release of the code.
// The type Launch of the Go package worker/link defines the result.
'use strict';

const { createHash } = require('node:crypto');
const { basename } = require('node:path');
const { key, spread } = require('./environment.cjs');
const { isOwnToken } = require('./tokens.cjs');

const DIR = '{botnode:dir}';
const KEY = '{botnode:key}';
/** The variables that describe this machine or this process. The child's own supervisor sets what it needs of them. */
const LOCAL = /^(?:BOTNODE_\w+|PATH|PWD|OLDPWD|SHLVL|_|NODE|COLOR|EDITOR|npm_config_\w+|npm_\w*execpath|PM2_HOME)$/;
/** Matches the option that loads the add-on. */
const PRELOAD = /(?:--require ["']|"--preload=)[^"']*\/discordjs\/addon\.cjs["'] ?/g;

/** Matches the bot's folder where it begins a path, and not inside another path or an address. */
const FOLDER = new RegExp(
  `(?<=^|[=:\\s"']|file://)${spread.dir.replace(/[^\w/]/g, '\\$&')}(?=$|[/:\\s"'])`, 'g');

/** @param {unknown} text */
function portable(text) {
  if (isOwnToken(text)) return String(text).replace(/\S+\s*$/, KEY);
  const withoutKey = String(text).replaceAll(key, KEY);
  return spread.dir === '/' ? withoutKey : withoutKey.replace(FOLDER, DIR);
}

/**
 * Reports whether the manager's supervisor has set a variable to this value. Then the child's supervisor sets its own.
 * @param {string} pair NAME=value
 */
function isGiven(pair) {
  return spread.given.includes(createHash('sha256').update(pair).digest('hex').slice(0, 8));
}

/**
 * Takes the arguments of child_process.fork, and returns the launch in JSON.
 * @param {string} file
 * @param {string[]} args
 * @param {import('node:child_process').ForkOptions} options
 */
function describeLaunch(file, args, { env = process.env, execArgv = process.execArgv, execPath, cwd }) {
  const added = Object.entries(env)
    .filter(([name, value]) => value !== undefined && !LOCAL.test(name) && !isGiven(`${name}=${value}`))
    .map(([name, value]) => `${name}=${portable(String(value).replace(PRELOAD, ''))}`);
  return JSON.stringify({
    command: [execPath ?? basename(process.execPath), ...execArgv, file, ...args].map(portable),
    dir: portable(cwd ?? process.cwd()),
    env: added.sort(),
  });
}

module.exports = { describeLaunch };
