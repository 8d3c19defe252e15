// @ts-nocheck: older than the checks of tools/lint-js
// What happened, the newest first.
import { h } from './dom.js'
import { origin } from './parts.js'
import { clock, day, full, ms, release, shards } from './text.js'

const gaps = {
  session: 'got a new session; events in between are lost', planned: 'got a new session, as planned',
  jump: 'missed events that Discord skipped',
  elsewhere: 'ran in another cluster in between', state: 'resumed a session without its cached guilds',
}

const failures = {
  refused: 'was refused', install_failed: 'failed to install', migration_failed: 'failed to migrate',
  start_failed: 'didn\'t get ready, and was rolled back', crashed: 'kept crashing, and was rolled back',
  migration_failed: 'failed in its migration, and was rolled back',
  canary_failed: 'failed in its first part, and was rolled back',
}

const name = (text) => h('b', {}, text)
const code = (x) => (x.release ? release(x.release, x.commit) : 'the code in the node\'s own folder')

// sentences describe each kind of happening.
const sentences = {
  started: (x) => [name(x.node), ' started', x.version && `, version ${x.version}`],
  deployed: (x) => [
    x.release ? `${code(x)} was ${x.code === 'restart' ? 'restarted' : 'deployed'}, and` : 'the bot was restarted, and',
    ' runs on ', name(x.node),
  ],
  rolled_back: (x) => [`the worker went back to ${code(x)} on `, name(x.node)],
  deploy_failed: (x) => [`${code(x)} ${failures[x.code] ?? x.code}`],
  unreplicated: (x) => ['the worker\'s files are no longer replicated: new writes are only on ', name(x.node)],
  replicated: (x) => [x.code === 'loss_accepted'
    ? 'an operator accepted the loss of the writes that weren\'t replicated'
    : 'the worker\'s files are replicated again'],
  auto_restart: (x) => [`a restart in order began: ${x.message}`],
  bot_stopped: () => ['the bot was stopped'],
  bot_resumed: () => ['the bot was resumed'],
  died: (x) => [name(x.node), ' died'],
  stopped: (x) => [name(x.node), ' shut down cleanly'],
  leader: (x) => [name(x.node), ' became leader'],
  down: (x) => ['the cluster was down from ', name(day(x.since_ms) === day(x.at_ms) ? clock(x.since_ms) : full(x.since_ms)), ' to ', name(clock(x.at_ms))],
  placed: (x) => [name(x.node), ` has ${shards(x.shards)}`],
  takeover: (x) => [name(x.node), x.from === x.node ? ` has ${shards(x.shards)} again` : [` took over ${shards(x.shards)} from `, name(x.from)]],
  moved: (x) => [`${shards(x.shards)} moved to `, name(x.node), x.from && [' from ', name(x.from)]],
  gap: (x) => [x.message ?? `${shards(x.shards)} ${gaps[x.code] ?? x.code}`],
  warning: (x) => [name(x.node), x.handler && `, ${x.handler}`, `: ${x.message}`, x.times > 1 && ` (${x.times} times)`],
}

const capital = (parts) => {
  const list = parts.flat().filter(Boolean)
  if (typeof list[0] === 'string') list[0] = list[0][0].toUpperCase() + list[0].slice(1)
  return list
}

// sentence describes a happening.
export const sentence = (x) => capital(sentences[x.kind]?.(x) ?? [x.kind])

// Handlers' failures are shown among the bot's errors instead.
const ofHandler = (x) => ['handler_failed', 'handler_panicked', 'command_failed'].includes(x.code)
// These warnings have a happening of their own.
const told = (x) => x.kind === 'warning' && ['node_dead', 'files_unreplicated'].includes(x.code)

export function timeline(list) {
  const shown = list.filter((x) => !ofHandler(x) && !told(x)).slice(0, 120)
  if (shown.length === 0) return h('p', { class: 'empty' }, 'Nothing yet. Node failures, takeovers and shard moves appear here as they happen.')
  let today = day(Date.now())
  return h('ol', { class: 'timeline' }, shown.map((x) => {
    const d = day(x.at_ms)
    const heading = d !== today && h('li', { key: d, class: 'day' }, d)
    today = d
    return [heading, h('li', { key: x.id, class: x.kind, 'data-kind': x.kind },
      h('time', { title: full(x.at_ms) }, clock(x.at_ms)),
      h('span', {}, sentence(x), x.error && h('small', {}, x.error), origin(x, {}) && h('small', {}, origin(x, {}))),
      x.silence_ms > 0 && x.kind !== 'placed' && h('em', { class: x.silence_ms >= 1000 && 'bad', title: 'How long the shards were silent' }, ms(x.silence_ms)))]
  }))
}
