// @ts-nocheck: older than the checks of tools/lint-js
// The first page: what is wrong, who does what, what happened.
import { ask, h, withCode } from './dom.js'
import { act } from './act.js'
import { showsAdvanced } from './advanced.js'
import { may, path } from './api.js'
import { backups } from './backups.js'
import { readSeries, usageCharts } from './charts.js'
import { handlerTable } from './handlers.js'
import { command, hint } from './hints.js'
import { drained, holdsWork } from './outcomes.js'
import { summary } from './owner.js'
import { empty, figure, link, loaded } from './parts.js'
import { releases } from './releases.js'
import { href } from './route.js'
import { bytes, number, plural, rate, since } from './text.js'
import { cells, legend } from './shards.js'
import { timeline } from './timeline.js'
import { worker } from './worker.js'

// details names the page with a problem's details; opening it requires no right.
const details = { dead_letters: 'errors', timers_stuck: 'bot' }

// cures are the problems that a button can fix without losing anything.
const cures = {
  node_draining: (p) => ['Undrain the node', () => undrain(p.node)],
}

const undrain = (id) => act('DELETE', path`/nodes/${id}/drain`, null, `${id} can take shards again`)

// withBotName puts the bot's name at Discord in place of "default", which the owner of a single bot has never chosen.
function withBotName(message, bots) {
  const name = bots.find((b) => b.name === 'default')?.user_name
  return name ? message.replace(/\bbot default(?![\w-])/g, () => name) : message
}

function problem(p, bots) {
  const cure = cures[p.code]?.(p)
  return h('li', { key: p.code + p.message, 'data-code': p.code },
    h('p', {}, withCode(withBotName(p.message, bots))),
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
      h('b', {}, n.id), h('span', { class: 'role' }, state), n.draining && h('span', { class: 'role' }, holdsWork(st, n.id) ? 'draining' : 'drained'),
      h('span', { class: 'facts' }, facts || fate(mine, st)),
      n.alive && st.leader && may('operator') && st.nodes.length > 1 && h('span', { class: 'acts' },
        n.draining
          ? h('button', { onclick: () => undrain(n.id) }, 'Undrain')
          : h('button', { onclick: () => drain(n.id, st) }, 'Drain'),
        n.state === 'follower' && !n.lagging && showsAdvanced(st.bots.find((b) => b.name === bot)) &&
          h('button', { onclick: () => act('POST', '/leader/transfer', { to: n.id }, `${n.id} is the leader`) },
            'Make leader'))),
    mine.length > 0 && cells(mine, st))
}

async function drain(id, st) {
  const runsBot = st.bots.some((b) => b.worker?.copies.some((c) => c.node === id && c.state === 'active'))
  const bot = runsBot ? 'The bot runs there, and restarts on another node at a quiet moment. ' : ''
  if (await ask(`Drain ${id}?`, `${bot}All its shards move to other nodes, and it gets none until you undrain it.`, 'Drain')) {
    act('POST', path`/nodes/${id}/drain`, null, `${id} is draining …`, drained(id))
  }
}

function problems(st) {
  const all = [...st.problems, ...st.notes ?? []]
  return all.length > 0 && h('section', { key: 'problems', class: `problems ${st.health}` },
    h('h2', {}, st.health === 'ok' ? 'Good to know' : 'Needs attention'), h('ul', {}, all.map((p) => problem(p, st.bots))))
}

function figures(v, b) {
  const a = v.activity.find((x) => x.bot === b.name)
  const last = (list) => (list ?? []).slice(-5).reduce((x, y) => x + y, 0) / 5
  return h('section', { key: 'figures', class: 'figures' },
    figure('ready', `${number(b.shards_by_state.ready ?? 0)} / ${number(b.layout)}`, 'shards ready'),
    figure('guilds', number(b.guilds), 'guilds'),
    figure('events', rate(last(a?.events)), 'events/s'),
    figure('answers', rate(last(a?.answers)), b.worker ? 'runs/s' : 'handler runs/s',
      'Successful runs, whether or not they sent a message'),
    figure('waiting', number(b.unacked + (b.worker?.unfinished ?? 0)), 'events pending'),
    figure('starts', b.identify.limit ? number(b.identify.remaining) : '–', 'starts left',
      'How many more times Discord lets the bot log in today'))
}

function nodes(st, bot) {
  const lone = st.shards.filter((s) => s.bot === bot && !st.nodes.some((n) => n.id === s.owner))
  return h('section', {},
    h('h2', {}, 'Nodes and shards'),
    h('ul', { class: 'nodes' }, st.nodes.map((n) => node(n, st, bot)),
      lone.length > 0 && h('li', { key: '', class: 'node lone' },
        h('div', { class: 'head' }, h('b', {}, 'Unassigned')), cells(lone, st))),
    st.nodes.length === 0 && empty('This node belongs to no cluster yet. ', command('botnode init'), ' creates one.'),
    st.shards.length > 0 && legend(),
    st.nodes.length > 0 && backups(st))
}

const happenings = (v) => h('section', {}, h('h2', {}, 'What happened'), timeline(v.timeline))

// shownCommands is how many commands this page lists. The Bot tab has more.
const shownCommands = 8

// ofWorker puts the bot before its cluster.
function ofWorker(v, b, draw) {
  const series = readSeries(v, draw, { bot: b.name, span: 'day' })
  return [
    summary(v, b, b.worker),
    problems(v.status),
    usageCharts(v, b, draw),
    h('div', { key: 'bot', class: 'columns' },
      h('section', {},
        h('div', { class: 'heading' }, h('h2', {}, 'Commands'), link('bot', { span: 'day' }, 'All, with charts')),
        h('div', {}, loaded(series, (s) => handlerTable(s.handlers.slice(0, shownCommands), 'day'))),
        h('h2', {}, 'Releases'),
        h('div', {}, releases(v, b.worker, draw))),
      happenings(v)),
    figures(v, b),
    h('div', { key: 'cluster', class: 'columns' }, nodes(v.status, b.name), h('section', {}, worker(b.worker))),
  ]
}

export function now(v, bot, draw) {
  const b = v.status.bots.find((x) => x.name === bot)
  if (b?.worker) return ofWorker(v, b, draw)
  return [
    problems(v.status),
    b && figures(v, b),
    h('div', { key: 'columns', class: 'columns' }, nodes(v.status, bot), happenings(v)),
  ]
}
