// How the status shows that a command is over.
/** @import { Watcher } from './act.js' */
/** @import { Status, Worker } from './types.js' */

/**
 * holdsWork reports whether a node has a shard, or a process of a bot.
 * @param {Status} status
 * @param {string} id
 */
export const holdsWork = (status, id) => status.shards.some((s) => s.owner === id) ||
  status.bots.some((b) => b.worker?.copies.some((c) => c.node === id && c.state !== 'offered'))

/**
 * @param {string} id
 * @returns {Watcher}
 */
export const drained = (id) => (status) => {
  const node = status.nodes.find((n) => n.id === id)
  return node?.draining && !holdsWork(status, id) && { text: `${id} is drained` }
}

/**
 * ofWorker watches a worker, and reports a crash as the command's failure.
 * @param {Worker} before
 * @param {(worker: Worker) => boolean} isDone
 * @param {string} text
 * @returns {Watcher}
 */
export const ofWorker = (before, isDone, text) => (status) => {
  const worker = status.bots.find((b) => b.name === before.bot)?.worker
  if (worker && worker.crashes > before.crashes) return { text: `The bot has crashed: ${worker.why}`, bad: true }
  return worker && isDone(worker) && { text }
}

/**
 * replaced waits until new processes serve in the place of the worker's, or of one part's.
 * @param {Worker} before
 * @param {string} text
 * @param {string} [part]
 */
export function replaced(before, text, part) {
  const active = (/** @type {Worker} */ worker) =>
    worker.copies.filter((c) => c.state === 'active' && (!part || c.part === part)).map((c) => c.id)
  const old = active(before)
  return ofWorker(before, (worker) => {
    const areAllNew = active(worker).length > 0 && !active(worker).some((id) => old.includes(id))
    return worker.state === 'active' && !worker.restart && areAllNew
  }, text)
}
