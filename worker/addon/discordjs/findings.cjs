// Tells the node of state that a second process wouldn't share. The node warns if the owner has said there is none.
'use strict';

const { isProgramProcess } = require('./caller.cjs');
const link = require('./link.cjs');

/** @typedef {'state_file' | 'cache' | 'database'} Kind */

/** Packages that keep a database in memory, or lock it. */
const CACHES = /\/node_modules\/(enmap|@joshdb|classic-level|leveldown|rocksdb|@?duckdb|@electric-sql\/pglite)\//;

/** @type {Set<Kind>} */
const found = new Set();

/** @param {Kind} kind */
function isFound(kind) {
  return found.has(kind);
}

/**
 * Reports a finding, if it is the first of its kind.
 * @param {Kind} kind
 * @param {string} what
 */
function reportFinding(kind, what) {
  if (found.has(kind)) return;
  found.add(kind);
  // A script that migrates the database and exits keeps nothing of it.
  link.sendFinding(kind, what, kind !== 'database' && isProgramProcess());
}

/**
 * Reports the first of some packages that the program has loaded.
 * @param {Kind} kind
 * @param {RegExp} packages its first group is the name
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

module.exports = { findCaches, findPackage, isFound, reportFinding };
