// Functions that are to run at a time.
import { ask, h, say } from './dom.js'
import { may, path, request } from './api.js'
import { full, plural, since } from './text.js'

const page = 50
const shown = { bot: '', state: '', list: [] }

// load reads the next timers when their number or the first one has changed, and every ten seconds,
// since later timers may have changed.
async function load(b) {
  const state = `${b.timers.waiting} ${b.timers.next_ms} ${Math.floor(Date.now() / 10000)}`
  if (shown.bot === b.name && shown.state === state) return
  Object.assign(shown, { bot: b.name, state })
  try {
    shown.list = b.timers.waiting ? (await request('GET', path`/timers?limit=${page}&bot=${b.name}`)).value : []
  } catch {
    shown.state = '' // retry at the next poll
  }
}

async function act(method, to, done) {
  try {
    await request(method, to)
    say(done)
  } catch (e) {
    say(e.message + (e.hint ? `: ${e.hint}` : ''), true)
  }
  shown.state = ''
}

const run = (t) => act('POST', path`/timers/${t.function}/${t.key}/run?bot=${t.bot}`, `${t.function} runs`)

async function cancel(t) {
  if (await ask(`Cancel this timer of ${t.function}?`, 'It doesn\'t run. This can\'t be taken back.', 'Cancel the timer')) {
    act('DELETE', path`/timers/${t.function}/${t.key}?bot=${t.bot}`, 'Cancelled')
  }
}

function timer(t) {
  const seconds = (t.due_ms - Date.now()) / 1000
  const value = JSON.stringify(t.value, null, 2)
  return h('li', { key: `${t.function}/${t.key}`, 'data-timer': t.key },
    h('p', {}, h('time', { title: full(t.due_ms) }, seconds < 0 ? `due for ${since(-seconds)}` : `in ${since(seconds)}`), h('b', {}, t.function), ` ${t.key}`,
      t.guild_id && `, guild ${t.guild_id}`),
    value !== 'null' && h('pre', {}, value.length > 2000 ? value.slice(0, 2000) + '…' : value),
    may('operator') && h('p', { class: 'buttons' }, h('button', { onclick: () => run(t) }, 'Run now'), h('button', { onclick: () => cancel(t) }, 'Cancel')))
}

export function timers(b) {
  load(b)
  if (b.timers.waiting === 0) return h('p', { class: 'empty' }, 'None. What a handler wants done later waits here for its time.')
  return [
    h('ul', { class: 'errors' }, shown.list.map(timer)),
    b.timers.waiting > page && h('p', { class: 'empty' }, `The next ${page} of ${plural(b.timers.waiting, 'timer')}.`),
  ]
}
