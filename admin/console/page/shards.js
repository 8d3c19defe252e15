// @ts-nocheck: older than the checks of tools/lint-js
// Shards as cells: large and numbered if there are few, small if there are hundreds.
import { ask, dialog, h } from './dom.js'
import { may, path } from './api.js'
import { act } from './act.js'
import { row } from './parts.js'
import { full, ms, number } from './text.js'

// kinds maps a shard's state to its look.
const kinds = { ready: 'ready', manual: 'manual', unassigned: 'none', refused: 'none', stalled: 'none' }
const kind = (s) => (s.paused && s.state !== 'stalled' ? 'way' : kinds[s.state] ?? 'way')

export function cells(list, st) {
  const few = st.shards.length <= 48
  // Arrow keys go from cell to cell, so that Tab need not pass hundreds.
  const onkeydown = (e) => {
    const next = { ArrowRight: 'nextElementSibling', ArrowLeft: 'previousElementSibling' }[e.key]
    if (next) e.target[next]?.focus()
  }
  return h('div', { class: few ? 'cells few' : 'cells', onkeydown },
    list.map((s, i) => h('button', {
      key: s.id, class: `cell ${kind(s)}`, tabindex: i ? -1 : 0, 'data-shard': s.id,
      title: `Shard ${s.id}: ${s.state}`, 'aria-label': `Shard ${s.id}, ${s.state}`, onclick: () => detail(s, st),
    }, few && s.id)))
}

export const legend = () =>
  h('p', { class: 'legend' },
    [['ready', 'ready'], ['way', 'connecting, moving or waiting'], ['none', 'not served by any node, or rejected by Discord'], ['manual', 'disconnected by hand']]
      .map(([k, text]) => h('span', {}, h('i', { class: `cell ${k}` }), text)))

function detail(s, st) {
  const t = s.last_takeover
  const others = st.nodes.filter((n) => n.alive && !n.draining && n.id !== s.owner)
  const at = `?bot=${encodeURIComponent(s.bot)}`
  const box = dialog(
    h('h2', {}, `Shard ${s.id} of ${s.total}`),
    h('dl', {},
      row('State', s.paused ? `${s.state}, but paused: the handler backlog is full` : s.state),
      row('Node', s.owner || 'none'), s.pin && row('Pinned to', s.pin),
      row('Guilds', number(s.guilds)), row('Heartbeat', s.latency_ms ? ms(s.latency_ms) : '–'),
      row('Pending events', number(s.unacked)), row('Last sequence', number(s.seq)),
      s.next_try_ms > 0 && row('Next try in', ms(s.next_try_ms)),
      t && row('Last takeover', `${full(Date.parse(t.at))}, ${t.from ? `from ${t.from}, ` : ''}silent for ${ms(t.gap_ms)}`)),
    may('operator') && st.leader && s.state !== 'manual' && h('p', { class: 'buttons' },
      others.map((n) => h('button', {
        onclick: () => (box.close(), act('POST', path`/shards/${s.id}/move` + at, { to: n.id }, `Shard ${s.id} is on ${n.id}`)),
      }, `Move to ${n.id}`)),
      s.pin && h('button', {
        onclick: () => (box.close(), act('POST', path`/shards/${s.id}/move` + at, { release: true }, `Shard ${s.id} is unpinned`)),
      }, 'Unpin'),
      h('button', { onclick: () => renew(s, at) }, 'New session')))
}

async function renew(s, at) {
  const loss = s.state === 'ready' ? 'The old session keeps running until the new one has taken over.'
    : 'Events that Discord sent since the shard disconnected will be lost.'
  if (await ask(`Start a new session for shard ${s.id}?`,
    `This uses one of Discord's daily session starts. ${loss}`, 'Start')) {
    act('POST', path`/shards/${s.id}/renew` + at, null, `Shard ${s.id} has a new session`)
  }
}
