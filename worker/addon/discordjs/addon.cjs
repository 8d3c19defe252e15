// The add-on for discord.js 14, loaded by NODE_OPTIONS=--require. docs/design/workers.md says what it does.
//
// Every Node.js process and thread of a worker loads this file, npm too. So it only watches for hazards, and waits
// for the library: the program decides which copy of it is loaded, and whether any is.
'use strict';

const { url } = require('./environment.cjs');

/**
 * Hooks a module that has just run, if it is a part of the library.
 * @param {string} file its path, with forward slashes
 * @param {any} exported
 */
function hook(file, exported) {
  if (file.endsWith('/undici/index.js')) {
    require('./redirect.cjs').hookUndici(exported);
  } else if (file.endsWith('/@discordjs/rest/dist/index.js')) {
    require('./rest.cjs').hookRest(exported, file);
  } else if (file.endsWith('/discord.js/src/index.js')) {
    require('./library.cjs').hookLibrary(exported);
  }
}

if (url) {
  require('./hazards.cjs').watchPorts();
  require('./files.cjs').watchFiles();
  require('./jobs.cjs').watchJobs();
  // The CommonJS modules that an ES module imports pass here too, before it sees their exports.
  const modules = /** @type {any} */ (require('node:module')).prototype;
  const load = modules.load;
  modules.load = function (/** @type {string} */ file) {
    load.call(this, file);
    hook(file.replaceAll('\\', '/'), this.exports);
  };
}
