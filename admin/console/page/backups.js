// The backups that the leader saves on a schedule.
import { h } from './dom.js'
import { empty, row, time } from './parts.js'
import { since } from './text.js'
/** @import { Status } from './types.js' */

/** @param {Status} status */
export function backups(status) {
  const nodes = status.nodes.flatMap((n) => (n.backups ? [{ id: n.id, ...n.backups }] : []))
  const title = h('h2', {}, 'Backups')
  if (nodes.length === 0) {
    return [title, empty('No running node saves backups. Start each with ', h('code', {}, '--backup-dir DIR'), '.')]
  }
  const newest = nodes.reduce((a, b) => ((b.last_ms ?? 0) > (a.last_ms ?? 0) ? b : a))
  const last = newest.last_ms
  return [
    title,
    h('dl', { class: 'facts-list', 'data-backups': last ? 'saved' : 'none' },
      row('Last', last ? [time(last), ` on ${newest.id}, ${since((Date.now() - last) / 1000)} ago`] : 'none yet'),
      row('Every', since(newest.every_ms / 1000)),
      nodes.map((n) => n.failed && row(`Failed on ${n.id}`, n.failed, true))),
  ]
}
