// Tells the node that the program has a job or a port, which a pause ends before a successor starts beside it.
'use strict';

const { isProgramProcess } = require('./caller.cjs');
const link = require('./link.cjs');

let reported = false;

/** @param {string} file the one that sets the timer */
function reportJobHazard(file) {
  if (reported) return;
  reported = true;
  link.sendHazard(`runs a timer in ${file}`, isProgramProcess());
}

/** @param {unknown} port it counts even in a tool that never logs in */
function reportPortHazard(port) {
  reported = true;
  link.sendHazard(`listens on port ${port}`, true);
}

module.exports = { reportJobHazard, reportPortHazard };
