// Reports findings to the botnode node. A finding is a sign that the program keeps state which a second process of the
// same bot wouldn't share: a state file, a store in memory, or a database that it reads at its start. The node warns
// the operator if it is configured to run two processes at once.
'use strict';

const { isProgramProcess } = require('./caller.cjs');
const link = require('./link.cjs');

/** @typedef {'state_file' | 'cache' | 'database'} Kind */

/** Packages that keep a database in memory, or lock it. */
const CACHES = /\/node_modules\/(enmap|@joshdb|classic-level|leveldown|rocksdb|@?duckdb|@electric-sql\/pglite)\//;

/** @type {Set<Kind>} the kinds that have been reported */
const found = new Set();

/**
 * Reports a finding, if it is the first of its kind.
 * @param {Kind} kind
 * @param {string} what
 */
function reportFinding(kind, what) {
  if (found.has(kind)) return;
  found.add(kind);
  // The program's processes report a finding even if they never log in, unless the finding is a database: a script that
  // migrates the database and exits keeps nothing from it.
  link.sendReport({ op: 'finding', kind, what }, kind !== 'database' && isProgramProcess());
}

/**
 * Reports a finding if the program has loaded one of some packages.
 * @param {Kind} kind
 * @param {RegExp} packages matches their files; its first group is the package's name
 */
function findPackage(kind, packages) {
  for (const file of Object.keys(require.cache)) {
    const name = packages.exec(file)?.[1];
    if (name) return reportFinding(kind, name);
  }
}

function findCaches() {
  findPackage('cache', CACHES);
}

module.exports = { findCaches, findPackage, reportFinding };
