// Tells the node why two processes of this program must not run at once. Files, jobs and ports are found elsewhere.
'use strict';

const { caller, isProgram } = require('./caller.cjs');

/** The levels of a hazard, as in fsm.HazardLevel. The first is for what a pause ends. */
const PAUSABLE = 0;
const READS = 1;
const EXCLUSIVE = 2;

/** Packages that cache a database in memory, or hold a lock or a port in native code. */
const PACKAGES = new RegExp('/node_modules/(enmap|@joshdb|classic-level|leveldown|rocksdb|@?duckdb|' +
  '@electric-sql/pglite|proper-lockfile|fs-ext|uWebSockets\\.js)/');
const STOPS = ['SIGTERM', 'SIGINT', 'exit', 'beforeExit'];

/** @type {Set<string>} those of STOPS that the program's own code handles */
const handled = new Set();
/** @type {Set<number>} */
const levels = new Set();

/** Reports whether there is nothing more to find. */
function isExclusive() {
  return levels.has(EXCLUSIVE);
}

/**
 * Reports a hazard, if it is the first of its level.
 * @param {number} level
 * @param {string} why continues "the program ..."
 * @param {boolean} [anyProcess] it counts even in a tool that never logs in, such as npm
 */
function report(level, why, anyProcess = false) {
  if ((levels.has(level) || isExclusive()) && !anyProcess) return;
  levels.add(level);
  const urgent = anyProcess || (level !== READS && isProgram(process.argv[1] ?? ''));
  require('./link.cjs').sendHazard(level, why, urgent);
}

/** Reports the program's handlers of its exit. */
function watchStops() {
  process.on('newListener', (name) => {
    if (typeof name !== 'string' || !STOPS.includes(name) || !isProgram(caller())) return;
    handled.add(name);
    report(EXCLUSIVE, `handles ${name}, and may save its state then`);
  });
}

/** Reports what the program has loaded, where the add-on can't see its effects. */
function checkPackages() {
  if (process.versions.bun) report(EXCLUSIVE, "runs in Bun, where botnode can't see its files and ports");
  for (const file of Object.keys(require.cache)) {
    const name = PACKAGES.exec(file)?.[1];
    if (name) report(EXCLUSIVE, `uses ${name}, which is made for one process`);
  }
}

module.exports = { EXCLUSIVE, PAUSABLE, READS, checkPackages, handled, isExclusive, report, watchStops };
