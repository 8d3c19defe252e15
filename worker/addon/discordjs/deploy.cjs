// Obeys the botnode node's orders during a deploy.
//
// "drain" says that this process is about to be stopped: it keeps reporting when its events' timers are due.
//
// The other orders come only if the new process starts while this one still runs.
// "pause" comes before the new process starts: this one holds its periodic jobs and closes its ports, so that the two
// don't collide. "resume" undoes that if the new process has failed. "linger" says that the new process has taken over:
// this one stays paused, finishes its open conversations with users, and keeps reporting how many are left.
'use strict';

const { setInterval } = require('node:timers');
const { pauseJobs, resumeJobs } = require('./jobs.cjs');
const link = require('./link.cjs');
const { watchOpen } = require('./open.cjs');
const { pausePorts, resumePorts } = require('./ports.cjs');
const { countTimers, timersDueIn } = require('./timers.cjs');
const { countWaits } = require('./waits.cjs');

const REPORT_TIMERS_MS = 100;

function reportTimers() {
  link.send({ op: 'timers', due_in_ms: timersDueIn() });
}

function pause() {
  pauseJobs();
  pausePorts();
}

function watchDeploys() {
  link.orders.on('drain', () => {
    reportTimers();
    setInterval(reportTimers, REPORT_TIMERS_MS).unref();
  });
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
