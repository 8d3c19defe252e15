// The entry point of botnode's add-on for discord.js. botnode has Node.js or Bun load this file before the bot's own
// code, through NODE_OPTIONS or BUN_OPTIONS. The add-on points discord.js at the botnode node in place of Discord, and
// tells the node when each event has been handled. worker/link/link.go has the messages.
//
// Every process and thread that the bot starts loads this file, even npm. So it only installs the general hooks: for
// timers, ports, files, databases, output, and requests to Discord. The hooks for discord.js wait until the program
// loads it, since the program decides which installed copy of discord.js is loaded, and whether any is.
'use strict';

const path = require('node:path');

// With --permission, Node.js lets a program read this file, since it is preloaded, but none beside it.
const FOLDER = path.dirname(__dirname);
if (/** @type {any} */ (process).permission?.has('fs.read', `${FOLDER}/notstate.txt`) === false) {
  throw new Error(`add --allow-fs-read=${FOLDER} to the bot's command, so that botnode's add-on can load`);
}

const { isModuleNamespaceObject } = require('node:util').types;
const { url, isExec, isSpreadChild } = require('./environment.cjs');

const modules = /** @type {any} */ (require('node:module')).prototype;

const LIBRARY = '/discord.js/src/index.js';
const HYBRID = /\/discord-hybrid-sharding\/(?:(?!node_modules)\w+\/)?index\.c?js$/;

/**
 * Hooks a module that has just been loaded, if it is discord.js or one of the packages that belong with it.
 * @param {string} file its path, with forward slashes
 * @param {any} exported
 */
function hook(file, exported) {
  if (file.endsWith('/undici/index.js')) {
    require('./fetch.cjs').hookUndici(exported);
  } else if (file.endsWith('/@discordjs/rest/dist/index.js')) {
    require('./rest.cjs').hookRest(exported, file);
  } else if (file.endsWith(LIBRARY)) {
    require('./library.cjs').hookLibrary(exported, file);
  } else if (HYBRID.test(file)) {
    require('./hybrid.cjs').hookHybrid(exported);
  }
}

/**
 * Calls hook for each CommonJS module that Node.js loads. That includes those which an ES module imports, and happens
 * before the importer sees their exports.
 */
function watchModules() {
  const load = modules.load;
  modules.load = function (/** @type {string} */ file) {
    load.call(this, file);
    if (!isModuleNamespaceObject(this.exports)) hook(file.replaceAll('\\', '/'), this.exports);
  };
}

/** Reports whether the program would get a discord.js that is an ES module, as 15 is. */
function usesESModule() {
  try {
    const entry = require.resolve('discord.js', { paths: [path.dirname(process.argv[1] ?? '.'), process.cwd()] });
    const manifest = require('node:fs').readFileSync(path.join(entry, '../../package.json'), 'utf8');
    return JSON.parse(manifest).type === 'module';
  } catch {
    return false; // it isn't installed there
  }
}

/**
 * Has a discord.js that is an ES module hook itself, at the end of its index. A hook for loading changes how Node.js
 * loads all modules, so other programs don't get one.
 */
function watchESModule() {
  const hooks = JSON.stringify(require('node:url').pathToFileURL(`${__dirname}/library.cjs`));
  const ending = `
    import * as botnodeLibrary from './index.js';
    import botnodeHooks from ${hooks};
    botnodeHooks.hookLibrary(botnodeLibrary, import.meta.filename);`;
  /** @type {any} */ (require('node:module')).registerHooks?.({ // Node.js has it from 22.15 on
    load(/** @type {string} */ address, /** @type {object} */ context, /** @type {Function} */ load) {
      const loaded = load(address, context);
      const isLibrary = loaded.format === 'module' && address.endsWith(LIBRARY);
      return isLibrary ? { ...loaded, source: `${Buffer.from(loaded.source)}${ending}` } : loaded;
    },
  });
}

/**
 * Does for Bun what watchModules does for Node.js. Bun doesn't tell when an imported module has run. So a package is
 * hooked when it requires a certain other module, which it does after it has defined the classes that the add-on needs.
 */
function watchModulesOfBun() {
  const load = modules.require;
  const { hookNodeFetch, hookUndici } = require('./fetch.cjs');
  hookUndici(load.call(module, 'undici')); // undici and node-fetch are built into Bun
  const nodeFetch = hookNodeFetch(load.call(module, 'node-fetch'));
  modules.require = function (/** @type {string} */ name, /** @type {unknown[]} */ ...more) {
    if (name === 'node-fetch') return nodeFetch;
    const exported = load.call(this, name, ...more);
    const file = String(this?.filename);
    if (name === '@discordjs/ws' && file.endsWith(LIBRARY)) hook(file, { ...exported, ...this.exports });
    if (name.includes('/ClusterManager') && HYBRID.test(file)) hook(file, exported);
    return exported;
  };
}

if (url && !isExec) {
  require('./sigterm.cjs').watchHandlers();
  require('./ports.cjs').watchPorts();
  require('./statefiles.cjs').watchFiles();
  require('./databases.cjs').watchDatabases();
  if (!process.versions.bun) require('./timers.cjs').watchTimers(); // in Bun, timers are never held during a deploy
  require('./caught.cjs').watchLoggers();
  require('./printed.cjs').watchOutput();
  require('./deploy.cjs').watchDeploys();
  if (isSpreadChild) require('./spreadchild.cjs').connectToManager();
}
if (url) { // otherwise botnode hasn't started this process
  require('./launchers.cjs').hookLaunchers();
  require('./https.cjs').hookHttps();
  require('./fetch.cjs').hookFetch();
  if (process.versions.bun) watchModulesOfBun();
  else watchModules();
  if (!process.versions.bun && usesESModule()) watchESModule();
  const isMain = require('./caller.cjs').isProgramProcess() && require('node:worker_threads').isMainThread;
  if (isMain && !isExec) require('./loading.cjs').watchProgram();
}
