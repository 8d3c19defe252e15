// @ts-nocheck: older than the checks of tools/lint-js
// Functions that are to run at a time.
import { act } from './act.js'
import { ask, h } from './dom.js'
import { items, may, path, polled, refresh } from './api.js'
import { guildLink } from './parts.js'
import { full, plural, since } from './text.js'

const page = 50
const next = polled(async (bot) => (await items(path`/timers?limit=${page}&bot=${bot}`)).list)

const send = async (method, to, done) => (await act(method, to, null, done)) && refresh()

const run = (t) => send('POST', path`/timers/${t.function}/${t.key}/run?bot=${t.bot}`, `${t.function} runs`)

async function cancel(t) {
  if (await ask(`Cancel this timer of ${t.function}?`, 'It won\'t run. This can\'t be undone.', 'Cancel the timer')) {
    send('DELETE', path`/timers/${t.function}/${t.key}?bot=${t.bot}`, 'Cancelled')
  }
}

// timer shows a timer with its buttons, and with its value if it has a source.
export function timer(t) {
  const seconds = (t.due_ms - Date.now()) / 1000
  const value = t.source
  return h('li', { key: `${t.function}/${t.key}`, 'data-timer': t.key },
    h('p', {}, h('time', { title: full(t.due_ms) }, seconds < 0 ? `overdue by ${since(-seconds)}` : `in ${since(seconds)}`), h('b', {}, t.function), ' ', h('bdi', {}, t.key),
      t.guild_id && [', ', guildLink(t.guild_id)]),
    value && value !== 'null' && h('pre', {}, value.length > 2000 ? value.slice(0, 2000) + '…' : value),
    may('operator') && h('p', { class: 'buttons' }, h('button', { onclick: () => run(t) }, 'Run now'), h('button', { onclick: () => cancel(t) }, 'Cancel')))
}

export function timers(v, b, draw) {
  if (b.timers.waiting === 0) return h('p', { class: 'empty' }, 'None. Timers that handlers set appear here until they fire.')
  const { value: list = [], error } = next(v, draw, b.name)
  return [
    error && h('p', { key: 'error', class: 'bad' }, error),
    h('ul', { class: 'errors' }, list.map(timer)),
    b.timers.waiting > page && h('p', { class: 'empty' }, `The next ${page} of ${plural(b.timers.waiting, 'timer')}.`),
  ]
}
