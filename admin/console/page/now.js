// @ts-nocheck: older than the checks of tools/lint-js
// The view for the cluster's operator: what is wrong, who does what, what happened.
import { ask, h, say } from './dom.js'
import { act } from './act.js'
import { may, path } from './api.js'
import { backups } from './backups.js'
import { href } from './route.js'
import { bytes, number, plural, rate, since } from './text.js'
import { cells, legend } from './shards.js'
import { timeline } from './timeline.js'
import { worker } from './worker.js'

export async function copy(text) {
  try {
    await navigator.clipboard.writeText(text)
  } catch { // plain HTTP has no clipboard API
    const area = document.createElement('textarea')
    area.value = text
    document.body.append(area)
    area.select()
    document.execCommand('copy')
    area.remove()
  }
  say('Copied')
}

export const command = (text) =>
  h('span', { class: 'command' }, h('code', {}, text),
    h('button', { class: 'copy', title: 'Copy the command', 'aria-label': `Copy ${text}`, onclick: () => copy(text) }, 'Copy'))

// hint renders the commands in a hint with a copy button. A hint that begins with the program's
// name is one command as a whole.
export function hint(text) {
  if (/^botnode [^,;:()]*$/.test(text)) return command(text)
  return text.split(/`([^`]+)`/).map((part, i) => (i % 2 ? (/^botnode (?!join$)/.test(part) ? command(part) : h('code', {}, part)) : part))
}

// details names the page with a problem's details; opening it requires no right.
const details = { dead_letters: 'errors', timers_stuck: 'bot' }

// cures are the problems that a button can fix without losing anything.
const cures = {
  node_draining: (p, st) => {
    const node = st.nodes.find((n) => n.draining && p.message.startsWith(`node ${n.id} `))
    return node && ['Undrain the node', () => act('DELETE', path`/nodes/${node.id}/drain`, null, `${node.id} can take shards again`)]
  },
}

function problem(p, st) {
  const cure = cures[p.code]?.(p, st)
  return h('li', { key: p.code + p.message, 'data-code': p.code },
    h('p', {}, p.message),
    p.hint && h('p', { class: 'hint' }, hint(p.hint)),
    details[p.code] && h('button', { onclick: () => (location.hash = href(details[p.code])) }, 'Show them'),
    cure && may('operator') && h('button', { onclick: cure[1] }, cure[0]))
}

const roles = { leader: 'leader', follower: 'follower', candidate: 'candidate', nonvoter: 'non-voter', unknown: 'not responding' }

// fate says what becomes of the shards of a node that is down.
function fate(shards, st) {
  if (shards.length === 0) return 'has no shards'
  return st.leader ? 'its shards are moving to other nodes' : 'its shards wait until there is a leader'
}

function node(n, st, bot) {
  const mine = st.shards.filter((s) => s.owner === n.id && s.bot === bot)
  const state = !n.alive ? (n.status === 'left' ? 'has left' : n.stopped ? 'stopped' : 'down') : n.catching_up ? 'catching up' : n.lagging ? 'lagging: not ready for failover' : roles[n.state] ?? n.state
  const facts = n.alive && n.state === 'unknown' ? plural(mine.length, 'shard') : n.alive && [
    plural(mine.length, 'shard'), `${rate(n.events_per_s)} events/s`, n.memory_bytes > 0 && bytes(n.memory_bytes),
    n.clients > 0 && plural(n.clients, 'client'), `up ${since(n.uptime_s)}`, n.version,
  ].filter(Boolean).join(' · ')
  return h('li', { key: n.id, class: `node ${n.alive ? n.state : 'down'}`, 'data-node': n.id },
    h('div', { class: 'head' },
      h('b', {}, n.id), h('span', { class: 'role' }, state), n.draining && h('span', { class: 'role' }, 'draining'),
      h('span', { class: 'facts' }, facts || fate(mine, st)),
      n.alive && st.leader && may('operator') && st.nodes.length > 1 && h('span', { class: 'acts' },
        n.draining
          ? h('button', { onclick: () => act('DELETE', path`/nodes/${n.id}/drain`, null, `${n.id} can take shards again`) }, 'Undrain')
          : h('button', { onclick: () => drain(n.id) }, 'Drain'),
        n.state === 'follower' && !n.lagging && h('button', { onclick: () => act('POST', '/leader/transfer', { to: n.id }, `${n.id} is the leader`) }, 'Make leader'))),
    mine.length > 0 && cells(mine, st))
}

async function drain(id) {
  if (await ask(`Drain ${id}?`, 'All its shards move to other nodes, and it gets none until you undrain it. No event is lost.', 'Drain')) {
    act('POST', path`/nodes/${id}/drain`, null, `${id} is drained`)
  }
}

const figure = (name, value, label, title) => h('div', { 'data-figure': name, title }, h('b', {}, value), h('span', {}, label))

export function now(v, bot) {
  const st = v.status
  const b = st.bots.find((x) => x.name === bot)
  const a = v.activity.find((x) => x.bot === bot)
  const lone = st.shards.filter((s) => s.bot === bot && !st.nodes.some((n) => n.id === s.owner))
  const last = (list) => (list ?? []).slice(-5).reduce((x, y) => x + y, 0) / 5
  return [
    st.problems.length > 0 && h('section', { key: 'problems', class: `problems ${st.health}` },
      h('h2', {}, st.health === 'ok' ? 'Good to know' : 'Needs attention'), h('ul', {}, st.problems.map((p) => problem(p, st)))),
    b && h('section', { key: 'figures', class: 'figures' },
      figure('ready', `${number(b.shards_by_state.ready ?? 0)} / ${number(b.layout)}`, 'shards ready'),
      figure('guilds', number(b.guilds), 'guilds'),
      figure('events', rate(last(a?.events)), 'events/s'),
      (!b.worker || a?.handlers?.length > 0) && figure('answers', rate(last(a?.answers)), 'handler runs/s',
        'Successful handler runs, whether or not they sent a message'),
      figure('waiting', number(b.unacked + (b.worker?.unfinished ?? 0)), 'events pending'),
      figure('starts', b.identify.limit ? number(b.identify.remaining) : '–', 'starts left',
        'How many more times Discord lets the bot log in today')),
    h('div', { key: 'columns', class: 'columns' },
      h('section', {},
        h('h2', {}, 'Nodes and shards'),
        h('ul', { class: 'nodes' }, st.nodes.map((n) => node(n, st, bot)),
          lone.length > 0 && h('li', { key: '', class: 'node lone' }, h('div', { class: 'head' }, h('b', {}, 'Unassigned')), cells(lone, st))),
        st.nodes.length === 0 && h('p', { class: 'empty' }, 'This node belongs to no cluster yet. ', command('botnode init'), ' creates one.'),
        st.shards.length > 0 && legend(),
        b?.worker && worker(b.worker),
        st.nodes.length > 0 && backups(st)),
      h('section', {}, h('h2', {}, 'What happened'), timeline(v.timeline))),
  ]
}
