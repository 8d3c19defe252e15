// The settings that botnode passes to the bot's process in environment variables. They are read once, before the
// program can change its environment.
'use strict';

const url = process.env.BOTNODE_WORKER_URL ?? '';
const isSpreadChild = Boolean(process.env.BOTNODE_WORKER_CHILD);
delete process.env.BOTNODE_WORKER_CHILD; // a process that this one starts is no child of the manager

module.exports = {
  /** The address of the botnode node, http://127.0.0.1:PORT. It is empty if botnode hasn't started this process. */
  url,
  nodePort: Number(url.split(':').at(-1)),
  /** The secret with which this run of the program authenticates at the node, in place of the bot's token. */
  key: process.env.BOTNODE_WORKER_KEY ?? '',
  /** Whether the node talks to a simulated Discord. */
  simulated: Boolean(process.env.BOTNODE_WORKER_SIMULATED),
  /** Whether the process is a command of `botnode exec` or a migration. It has no link to the node, and no events. */
  isExec: Boolean(process.env.BOTNODE_WORKER_EXEC),
  /** Whether the nodes have started this process for a manager, which may run on another machine. */
  isSpreadChild,
  /**
   * If a manager is to have the nodes start its children, `dir` is the folder of the bot's code, and `given` has a
   * short hash of each variable that botnode has set. Otherwise `dir` is empty.
   */
  spread: { dir: process.env.BOTNODE_WORKER_DIR ?? '', given: (process.env.BOTNODE_WORKER_GIVEN ?? '').split(',') },
};
