// Obeys the node during a deploy: pause, and then resume or linger.
'use strict';

const { pauseJobs, resumeJobs } = require('./jobs.cjs');
const link = require('./link.cjs');
const { watchOpen } = require('./open.cjs');
const { pausePorts, resumePorts } = require('./ports.cjs');
const { countTimers } = require('./timers.cjs');
const { countWaits } = require('./waits.cjs');

function pause() {
  pauseJobs();
  pausePorts();
}

function watchDeploys() {
  link.orders.on('pause', () => {
    pause();
    link.send({ op: 'paused' });
  });
  link.orders.on('resume', () => {
    resumePorts();
    resumeJobs();
  });
  link.orders.on('linger', () => {
    pause();
    watchOpen(() => ({ waits: countWaits(), timers: countTimers() }));
  });
}

module.exports = { watchDeploys };
