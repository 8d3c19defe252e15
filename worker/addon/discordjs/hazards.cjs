// Tells the node why two processes of this program must not run at once. files.cjs and jobs.cjs find more reasons.
'use strict';

const net = require('node:net');
const { isProgram } = require('./caller.cjs');

/** The levels of a hazard, as in fsm.HazardLevel. */
const READS = 1;
const EXCLUSIVE = 2;

/** Packages that cache a database in memory, or hold a lock or a port in native code. */
const PACKAGES = new RegExp('/node_modules/(enmap|@joshdb|classic-level|leveldown|rocksdb|@?duckdb|' +
  '@electric-sql/pglite|proper-lockfile|fs-ext|uWebSockets\\.js)/');

let highest = 0;

/** Reports whether there is nothing more to find. */
function isExclusive() {
  return highest === EXCLUSIVE;
}

/**
 * Reports a hazard, if it is the first of its level.
 * @param {number} level
 * @param {string} why continues "the program ..."
 * @param {boolean} [anyProcess] it counts even in a tool that never logs in, such as npm
 */
function report(level, why, anyProcess = false) {
  if (level <= highest && !anyProcess) return;
  highest = level;
  const urgent = anyProcess || (level === EXCLUSIVE && isProgram(process.argv[1] ?? ''));
  require('./link.cjs').sendHazard({ op: 'hazard', level, why }, urgent);
}

/** Reports a fixed port or socket when it is asked for, since the program may catch the error. */
function watchPorts() {
  const listen = net.Server.prototype.listen;
  net.Server.prototype.listen = function (/** @type {any[]} */ ...args) {
    const address = args[0]?.port ?? args[0]?.path ?? args[0];
    if (typeof address !== 'object' && Number(address) > 0) {
      report(EXCLUSIVE, `listens on port ${address}`, true);
    } else if (typeof address === 'string' && address.includes('/') && !address.includes(String(process.pid))) {
      report(EXCLUSIVE, `listens on ${address}`, true);
    }
    return Reflect.apply(listen, this, args);
  };
}

/** Reports what the program has loaded, where the add-on can't see its effects. */
function checkPackages() {
  if (process.versions.bun) report(EXCLUSIVE, "runs in Bun, where botnode can't see its files and ports");
  for (const file of Object.keys(require.cache)) {
    const name = PACKAGES.exec(file)?.[1];
    if (name) report(EXCLUSIVE, `uses ${name}, which is made for one process`);
  }
}

module.exports = { EXCLUSIVE, READS, checkPackages, isExclusive, report, watchPorts };
