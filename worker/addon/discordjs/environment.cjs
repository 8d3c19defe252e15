// What the supervisor tells a copy. It is read before the program can change its environment.
'use strict';

const url = process.env.BOTNODE_WORKER_URL ?? '';

module.exports = {
  /** The node's address, http://127.0.0.1:PORT. It is empty outside a worker. */
  url,
  nodePort: Number(url.split(':').at(-1)),
  /** The copy's key, which stands for the bot's token. */
  key: process.env.BOTNODE_WORKER_KEY ?? '',
  /** The node's Discord isn't the real one. */
  simulated: Boolean(process.env.BOTNODE_WORKER_SIMULATED),
};
