// Finds a database that the program opens before it serves. A standby may keep what it has read there for hours.
'use strict';

const { Socket } = require('node:net');
const { nodePort } = require('./environment.cjs');
const { findPackage, reportFinding } = require('./findings.cjs');

/** Drivers that use a file, native code or HTTPS, so that no socket gives them away. */
const DRIVERS = new RegExp('/node_modules/(sqlite3|better-sqlite3|libsql|@libsql/client|@prisma/client|' +
  'firebase|firebase-admin|@google-cloud/firestore|@supabase/supabase-js)/');
/** Tools such as tsx connect to a Unix socket too. */
const UNIX_SOCKETS = /PGSQL|mysql|maria|mongo|redis|valkey/;
const WEB_PORTS = [80, 443];

let watching = true;

/** @param {any[]} args those of connect. net.connect passes them on as one array. */
function noteConnect(args) {
  const [first, second] = Array.isArray(args[0]) ? args[0] : args;
  const options = typeof first === 'object' ? first : { port: first, path: first, host: second };
  const port = Number(options?.port);
  if (typeof options?.path === 'string' && UNIX_SOCKETS.test(options.path)) reportFinding('database', options.path);
  if (!port || WEB_PORTS.includes(port)) return;
  // A host that was taken from a URL by mistake may begin with a password.
  const host = (typeof options.host === 'string' && options.host.split('@').at(-1)) || 'localhost';
  if (port === nodePort && host === '127.0.0.1') return;
  reportFinding('database', host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`);
}

function watchDatabases() {
  const sockets = /** @type {any} */ (Socket.prototype);
  const connect = sockets.connect;
  sockets.connect = function (/** @type {unknown[]} */ ...args) {
    if (watching) noteConnect(args);
    return connect.apply(this, args);
  };
}

function findDrivers() {
  if (!watching) return;
  findPackage('database', DRIVERS);
  const builtIn = /** @type {any} */ (process).moduleLoadList ?? [];
  if (builtIn.includes('NativeModule sqlite')) reportFinding('database', 'node:sqlite');
}

/** Is called when the process serves. */
function stopWatchingDatabases() {
  watching = false;
}

module.exports = { findDrivers, stopWatchingDatabases, watchDatabases };
