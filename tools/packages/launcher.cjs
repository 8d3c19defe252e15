#!/usr/bin/env node
// The program of the npm package botnode. It starts the binary for this system, which is in a package of its own, and
// ends as that binary does.
'use strict';

const { spawn } = require('node:child_process');
const { readFileSync } = require('node:fs');
const { constants } = require('node:os');
const path = require('node:path');

const isWindows = process.platform === 'win32';

/**
 * The signals that ask a program to stop, or to read its files again.
 * @type {NodeJS.Signals[]}
 */
const signals = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'];

/**
 * @param {string} message
 * @returns {never}
 */
function fail(message) {
  console.error(`botnode: ${message}`);
  process.exit(1);
}

/**
 * @param {string} file a package.json
 * @returns {{version: string, optionalDependencies: Record<string, string>}}
 */
function readManifest(file) {
  return JSON.parse(readFileSync(file, 'utf8'));
}

/** @returns {string} the path of the binary for this system */
function findBinary() {
  const own = readManifest(path.join(__dirname, 'package.json'));
  const system = `${process.platform}-${process.arch}`;
  const name = `@botnode/${system}`;
  if (!(name in own.optionalDependencies)) {
    fail(`there is no binary for ${system}; build botnode with Go instead`);
  }
  const cure = `install botnode again together with botnode-${system}-${own.version}.tgz, and without --omit=optional`;
  let manifest;
  try {
    manifest = require.resolve(`${name}/package.json`);
  } catch {
    fail(`the package ${name}, which has the binary for this system, isn't installed; ${cure}`);
  }
  const { version } = readManifest(manifest);
  if (version !== own.version) {
    fail(`the package ${name} has version ${version}, and botnode has ${own.version}; ${cure}`);
  }
  return path.join(path.dirname(manifest), isWindows ? 'botnode.exe' : 'botnode');
}

const binary = findBinary();

// The listeners come first, so that no signal can end this process and leave the binary running. Windows sends Ctrl-C
// to the binary itself, and would kill it for any signal from here.
for (const signal of signals) {
  process.on(signal, () => {
    if (!isWindows) child.kill(signal);
  });
}

const child = spawn(binary, process.argv.slice(2), { stdio: 'inherit' });
child.on('error', (error) => fail(`can't start ${binary}: ${error.message}`));
child.on('exit', (code, signal) => {
  if (signal === null) process.exit(code);
  // Node.js survives some signals, such as SIGPIPE. It then ends with the code that a shell shows for the signal.
  process.exitCode = 128 + constants.signals[signal];
  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
});
