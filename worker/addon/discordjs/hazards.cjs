// Reports hazards to the botnode node. A hazard is a periodic job or a listening port of the program. If the bot's next
// process starts while this one runs, both would do the job, and the port would be taken. So the node first tells this
// process to pause.
'use strict';

const { isProgramProcess } = require('./caller.cjs');
const link = require('./link.cjs');

let reported = false;

/**
 * Reports a periodic job, unless a hazard has been reported already.
 * @param {string} file the file that has set the job's timer
 */
function reportJobHazard(file) {
  if (reported) return;
  reported = true;
  link.sendHazard(`runs a timer in ${file}`, isProgramProcess());
}

/**
 * Reports a port. It is reported even by a process that never logs in, such as a dashboard beside the bot.
 * @param {unknown} port
 */
function reportPortHazard(port) {
  reported = true;
  link.sendHazard(`listens on port ${port}`, true);
  link.sendReport({ op: 'finding', kind: 'port', what: String(port) }, true);
}

module.exports = { reportJobHazard, reportPortHazard };
