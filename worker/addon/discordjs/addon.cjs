// The add-on for discord.js 14, loaded by NODE_OPTIONS or BUN_OPTIONS. docs/design/workers.md says what it does.
//
// Every process and thread of a worker loads this file, npm too. So it only watches for jobs, ports, state and requests
// to Discord, and waits for the library: the program decides which copy of it is loaded, and whether any is.
'use strict';

const { url } = require('./environment.cjs');

const modules = /** @type {any} */ (require('node:module')).prototype;

const LIBRARY = '/discord.js/src/index.js';
const HYBRID = /\/discord-hybrid-sharding\/(?:(?!node_modules)\w+\/)?index\.c?js$/;

/**
 * Hooks a module that has just run, if it is a part of the library.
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

/** The CommonJS modules that an ES module imports pass here too, before it sees their exports. */
function watchModules() {
  const load = modules.load;
  modules.load = function (/** @type {string} */ file) {
    load.call(this, file);
    hook(file.replaceAll('\\', '/'), this.exports);
  };
}

/** Bun doesn't tell when an imported module has run. A package is hooked at a require that follows its classes. */
function watchModulesOfBun() {
  const load = modules.require;
  const { hookNodeFetch, hookUndici } = require('./fetch.cjs');
  hookUndici(load.call(module, 'undici')); // both are built in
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

if (url) {
  require('./sigterm.cjs').watchHandlers();
  require('./ports.cjs').watchPorts();
  require('./statefiles.cjs').watchFiles();
  require('./databases.cjs').watchDatabases();
  if (!process.versions.bun) require('./timers.cjs').watchTimers(); // a process in Bun is never paused
  require('./deploy.cjs').watchDeploys();
  require('./launchers.cjs').hookLaunchers();
  require('./https.cjs').hookHttps();
  require('./fetch.cjs').hookFetch();
  if (process.versions.bun) watchModulesOfBun();
  else watchModules();
}
