// @ts-nocheck: older than the checks of tools/lint-js
// The details of the program that the cluster runs for a bot.
import { ask, h } from './dom.js'
import { act } from './act.js'
import { may, path } from './api.js'
import { ofWorker } from './outcomes.js'
import { row } from './parts.js'
import { bytes, ms, number, plural, release } from './text.js'

async function endLingering(w) {
  if (!await ask('End the old processes?', 'Their open menus, timers and voice connections end too.', 'End')) return
  await act('DELETE', path`/worker/lingering?bot=${w.bot}`, null, 'The old processes are ending …',
    ofWorker(w, (now) => !now.copies.some((c) => c.lingers), 'The old processes have ended'))
}

const count = (name, n) => n > 0 && row(name, number(n), true)
const at = (c) => `at ${c.where}${c.release ? ` with release ${c.release}` : ''}`
const copy = (c) => row(c.standby ? 'Standby' : 'Process', `${c.crashed ? 'crashed' : c.state} ${at(c)}`, c.crashed)
const code = (name, r, bad) => r && row(name, `${release(r.number, r.commit)}: ${r.state.replace('_', ' ')}`, bad)

function state(w) {
  const active = w.copies.find((c) => c.state === 'active')
  if (active) return `${w.state} ${at(active)}`
  return w.state === 'waiting' ? 'waiting for the first deploy' : w.state
}

function files(f) {
  if (f.unreplicated) return row('Files', `NOT REPLICATED, only on ${f.node}: ${f.unreplicated}`, true)
  const paths = f.paths.length > 0 ? ` (${f.paths.join(', ')})` : ''
  return row('Files', `${bytes(f.bytes)} in ${plural(f.count, 'file')}, replicated${paths}`)
}

// obstacles has one row for each supervisor, which may have an offer at each node.
function obstacles(w) {
  const reasons = new Map(w.copies.filter((c) => c.obstacle).map((c) => [c.where, c.obstacle_why]))
  return [...reasons].sort().map(([where, why]) => row(`Can't start on ${where}`, why))
}

export function worker(w) {
  const others = w.copies.filter((c) => c.state !== 'offered' && c.state !== 'active')
  return [
    h('h2', {}, 'Worker'),
    h('dl', { class: 'limits', 'data-worker': w.state },
      row('State', state(w), w.state === 'down'),
      others.map((c) => c.lingers ? row('Old process', `lingers ${at(c)} for ${c.lingers}`) : copy(c)),
      code('Code', w.release), code('Next', w.next_release), code('Rolled back', w.rolled_back, true),
      w.files && files(w.files),
      w.state !== 'waiting' && obstacles(w),
      row('Unfinished events', w.unfinished ? `${number(w.unfinished)}, the oldest for ${ms(w.oldest_ms)}` : 'none',
        w.waiting_ms > 60000),
      w.overlap && row('Overlap at a deploy', `${w.overlap}: ${w.overlap_why}`),
      row('Restarts', number(w.version)),
      count('Lost events', w.lost), count('Interrupted events', w.interrupted),
      count('Events missed while away', w.superseded),
      count('Interactions too old to answer', w.stale),
      count('Interactions that botnode deferred', w.deferred), count('Errors in listeners', w.thrown),
      count('Events that timed out', w.timed_out), count('Requests after their event\'s end', w.late)),
    may('operator') && others.some((c) => c.lingers) && h('p', { class: 'buttons' },
      h('button', { onclick: () => endLingering(w) }, 'End old processes')),
  ]
}
