// Keeps botnode's add-on in the child processes of the bot. The add-on is loaded through NODE_OPTIONS, which a launcher
// such as cross-env or npm may replace. A child without the add-on would connect to Discord directly.
'use strict';

const children = /** @type {any} */ (require('node:child_process'));

const ADDON = `${__dirname}/addon.cjs`;
const PRELOAD = `--require ${JSON.stringify(ADDON)}`;
/**
 * Matches an assignment to NODE_OPTIONS that stands before a command in a shell script. It doesn't match after a quote,
 * so that nothing inside a quoted text is changed.
 */
const ASSIGNMENT = /(?<=^(?:[^'"`\\<]*[&;])?\s*(?:export +|env +)?(?:\w+=[\w./:-]* +)*)NODE_OPTIONS=/g;

/**
 * Returns an environment whose NODE_OPTIONS load the add-on. It leaves the environment alone if the program has removed
 * botnode's other variables too, since the child is then meant to run outside botnode.
 * @param {NodeJS.ProcessEnv} env
 */
function restore(env) {
  const options = String(env.NODE_OPTIONS ?? '');
  if (!env.BOTNODE_WORKER_URL || options.includes('/discordjs/addon.cjs')) return env;
  return { ...env, NODE_OPTIONS: `${PRELOAD} ${options}` };
}

/**
 * Puts the add-on back into a script of package.json, such as `NODE_OPTIONS=--enable-source-maps node bot.js`.
 * @param {string[]} args the child's command line, which is changed in place
 */
function restoreInScript(args) {
  const runsShellScript = /(?:^|\/)(?:ba|da|z)?sh$/.test(args[0]) && args[1] === '-c';
  if (!runsShellScript || !args[2]?.includes('NODE_OPTIONS=')) return;
  args[2] = args[2].replace(ASSIGNMENT, (name) => `${name}'${PRELOAD.replaceAll("'", "'\\''")} '`);
}

/** Loads the add-on in the worker threads of Bun, which don't inherit the preloads of their process. */
function hookThreadsOfBun() {
  const threads = /** @type {any} */ (require('node:worker_threads'));
  threads.Worker = new Proxy(threads.Worker, {
    construct: (Worker, [file, options], type) =>
      Reflect.construct(Worker, [file, { ...options, preload: [ADDON].concat(options?.preload ?? []) }], type),
  });
}

function hookLaunchers() {
  if (process.versions.bun) hookThreadsOfBun();
  // spawn, fork and exec all call this method. Their synchronous forms don't, and are hooked below.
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
