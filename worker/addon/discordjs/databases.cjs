// Notices a database that the program opens before it begins to handle events, and reports it to the botnode node. That
// matters for a standby: a spare process that waits to take over, perhaps for hours. What it has read from a database
// at its start is then out of date, so the node warns the operator.
'use strict';

const { Socket } = require('node:net');
const { nodePort } = require('./environment.cjs');
const { findPackage, reportFinding } = require('./findings.cjs');

/** The drivers that use a file, native code or HTTPS, so that their connections can't be recognised by a socket. */
const DRIVERS = new RegExp('/node_modules/(sqlite3|better-sqlite3|libsql|@libsql/client|@prisma/client|' +
  'firebase|firebase-admin|@google-cloud/firestore|@supabase/supabase-js)/');
/** The paths of databases' Unix sockets. Not every such socket counts, since tools such as tsx use them too. */
const UNIX_SOCKETS = /PGSQL|mysql|maria|mongo|redis|valkey/;
const WEB_PORTS = [80, 443];

let watching = true;

/**
 * Reports a connection as a database, unless it goes to a web server or to the node.
 * @param {any[]} args the arguments of Socket.connect. net.connect passes them on as one array.
 */
function noteConnect(args) {
  const [first, second] = Array.isArray(args[0]) ? args[0] : args;
  const options = typeof first === 'object' ? first : { port: first, path: first, host: second };
  const port = Number(options?.port);
  if (typeof options?.path === 'string' && UNIX_SOCKETS.test(options.path)) reportFinding('database', options.path);
  if (!port || WEB_PORTS.includes(port)) return;
  // A host that was taken from a URL by mistake may begin with a password, which must not be reported.
  const givenHost = typeof options.host === 'string' ? options.host.split('@').at(-1) : '';
  const host = givenHost || 'localhost';
  if (port === nodePort && host === '127.0.0.1') return;
  reportFinding('database', host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`);
}

/** Hooks the connections of all sockets. */
function watchDatabases() {
  const sockets = /** @type {any} */ (Socket.prototype);
  const connect = sockets.connect;
  sockets.connect = function (/** @type {unknown[]} */ ...args) {
    if (watching) noteConnect(args);
    return connect.apply(this, args);
  };
}

/** Reports a database if the program has loaded one of the DRIVERS, or the SQLite that is built into Node.js. */
function findDrivers() {
  if (!watching) return;
  findPackage('database', DRIVERS);
  const builtIn = /** @type {any} */ (process).moduleLoadList ?? [];
  if (builtIn.includes('NativeModule sqlite')) reportFinding('database', 'node:sqlite');
}

/** Is called when the process begins to handle events. The databases that it opens later don't matter. */
function stopWatchingDatabases() {
  watching = false;
}

module.exports = { findDrivers, stopWatchingDatabases, watchDatabases };
