// Compiles before it loads the bot of starts.js, as ts-node does. That takes a fifth of a core, for as long as the file
// "uncompiled" exists.
'use strict';

const fs = require('node:fs');

fs.appendFileSync(process.env.CALLS, `${process.pid} ${Date.now()}000 compiles 0 []\n`);
while (fs.existsSync('uncompiled')) {
  const before = process.cpuUsage();
  let used = { user: 0, system: 0 };
  while (used.user + used.system < 20_000) used = process.cpuUsage(before);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 80);
}
require('./starts.js');
