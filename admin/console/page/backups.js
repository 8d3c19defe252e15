// The cluster's newest backups, and the schedule by which the leader saves them.
import { h } from './dom.js'
import { empty, row, time } from './parts.js'
import { since } from './text.js'
/** @import { Status } from './types.js' */

/** @param {Status} status */
export function backups(status) {
  const nodes = status.nodes.flatMap((n) => (n.backups ? [{ id: n.id, ...n.backups }] : []))
  const known = status.backups
  const newest = known?.newest_ms
  const title = h('h2', {}, 'Backups')
  const unscheduled = nodes.length === 0 &&
    empty('No running node saves backups. Start each with ', h('code', {}, '--backup-dir DIR'), '.')
  if (unscheduled && !newest) return [title, unscheduled]
  return [
    title,
    h('dl', { class: 'facts-list', 'data-backups': newest ? 'saved' : 'none' },
      row('Newest', newest ? when(newest) : 'none yet'),
      known && row('Off the machines', offMachines(known)),
      nodes[0] && row('Every', since(nodes[0].every_ms / 1000)),
      nodes.map((n) => n.failed && row(`Failed on ${n.id}`, n.failed, true))),
    unscheduled,
  ]
}

/** @param {number} ms */
function when(ms) {
  return [time(ms), `, ${since(Math.max(Date.now() - ms, 0) / 1000)} ago`]
}

/** @param {NonNullable<Status['backups']>} known */
function offMachines(known) {
  if (!known.off_machines_ms) return 'none'
  return [...when(known.off_machines_ms), known.off_machines_place === 's3' ? ', in S3' : ', on a computer']
}
