// Keeps the add-on in the children of a launcher that replaces NODE_OPTIONS, as cross-env and npm do.
'use strict';

const children = /** @type {any} */ (require('node:child_process'));

const ADDON = `${__dirname}/addon.cjs`;
const PRELOAD = `--require ${JSON.stringify(ADDON)}`;
/** An assignment before a command of a shell. No quote precedes it, so it is no part of a text. */
const ASSIGNMENT = /(?<=^(?:[^'"`\\<]*[&;])?\s*(?:export +|env +)?(?:\w+=[\w./:-]* +)*)NODE_OPTIONS=/g;

/**
 * Returns an environment with the add-on, unless the program has cleared it of botnode's variables too.
 * @param {NodeJS.ProcessEnv} env
 */
function restore(env) {
  const options = String(env.NODE_OPTIONS ?? '');
  if (!env.BOTNODE_WORKER_URL || options.includes('/discordjs/addon.cjs')) return env;
  return { ...env, NODE_OPTIONS: `${PRELOAD} ${options}` };
}

/**
 * Keeps the add-on in a script of package.json, such as `NODE_OPTIONS=--enable-source-maps node bot.js`.
 * @param {string[]} args
 */
function restoreInScript(args) {
  if (!/(?:^|\/)(?:ba|da|z)?sh$/.test(args[0]) || args[1] !== '-c' || !args[2]?.includes('NODE_OPTIONS=')) return;
  args[2] = args[2].replace(ASSIGNMENT, (name) => `${name}'${PRELOAD.replaceAll("'", "'\\''")} '`);
}

/** Bun gives its threads no preload by itself. */
function hookThreadsOfBun() {
  const threads = /** @type {any} */ (require('node:worker_threads'));
  threads.Worker = new Proxy(threads.Worker, {
    construct: (Worker, [file, options], type) =>
      Reflect.construct(Worker, [file, { ...options, preload: [ADDON].concat(options?.preload ?? []) }], type),
  });
}

function hookLaunchers() {
  if (process.versions.bun) hookThreadsOfBun();
  // All of spawn, fork and exec come here.
  const { prototype } = children.ChildProcess;
  const spawn = prototype.spawn;
  prototype.spawn = function (/** @type {{ args?: string[], envPairs?: string[] }} */ options) {
    const env = Object.fromEntries((options.envPairs ?? []).map((pair) => pair.split(/=(.*)/s)));
    const restored = restore(env);
    if (restored !== env) options.envPairs = Object.entries(restored).map((pair) => pair.join('='));
    restoreInScript(options.args ?? []);
    return spawn.call(this, options);
  };

  for (const name of ['spawnSync', 'execSync', 'execFileSync']) {
    const run = children[name];
    children[name] = (/** @type {any[]} */ ...args) =>
      run(...args.map((arg) => (arg?.env ? { ...arg, env: restore(arg.env) } : arg)));
  }
}

module.exports = { hookLaunchers };
