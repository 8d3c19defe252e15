// Events that handlers gave up.
import { ask, h, say } from './dom.js'
import { get, may, path, polled, request } from './api.js'
import { clock, full, number, plural } from './text.js'

const first = polled((bot) => get(path`/dead-letters?limit=50&bot=${bot}`))

const verbs = { retry: 'Retried', drop: 'Dropped' }

// A worker's dead letter can only be dropped.
const retriable = (handler) => !handler.startsWith('botnode: ')

async function one(bot, pos, verb) {
  try {
    await request('POST', path`/dead-letters/${pos}/${verb}?bot=${bot}`)
    say(verbs[verb])
  } catch (e) {
    say(e.message, true)
  }
}

// all retries or drops what a handler has given up so far, page by page.
async function all(bot, handler, verb) {
  const detail = verb === 'drop' ? 'The events are forgotten. This can\'t be taken back.' : 'Each event is given to the handler again. Those that fail again come back here.'
  if (!await ask(`${verb === 'drop' ? 'Drop' : 'Retry'} all dead letters of ${handler}?`, detail, verb === 'drop' ? 'Drop all' : 'Retry all')) return
  let done = 0
  try {
    const places = []
    for (let from = '0'; from;) {
      const { value, headers } = await request('GET', path`/dead-letters?limit=1000&from=${from}&handler=${handler}&bot=${bot}`)
      places.push(...value.map((d) => d.pos))
      from = headers.get('Botnode-Cursor')
    }
    for (const pos of places) {
      await request('POST', path`/dead-letters/${pos}/${verb}?bot=${bot}`)
      if (++done % 20 === 0) say(`${verbs[verb]} ${number(done)} of ${number(places.length)}`)
    }
    say(`${verbs[verb]} ${plural(done, 'event')}`)
  } catch (e) {
    say(`${verbs[verb]} ${plural(done, 'event')}, then: ${e.message}`, true)
  }
}

export function letters(v, b, draw) {
  const total = b.dead_letters + (b.refused ?? 0)
  if (total === 0) return h('p', { class: 'empty' }, 'None. An event that a handler fails at again and again is kept here, to be retried once the handler is mended.')
  const { value: list = [], error } = first(v, draw, b.name)
  const handlers = [...new Set(list.flatMap((d) => d.handlers))]
  return [
    error && h('p', { key: 'error', class: 'bad' }, error),
    may('operator') && handlers.map((x) => h('p', { key: x, class: 'buttons', 'data-all': x }, h('span', {}, x),
      retriable(x) && h('button', { onclick: () => all(b.name, x, 'retry') }, 'Retry all'),
      h('button', { onclick: () => all(b.name, x, 'drop') }, 'Drop all'))),
    h('ul', { class: 'errors' }, list.map((d) => h('li', { key: d.pos, 'data-letter': d.pos },
      h('p', {}, h('time', { title: full(d.at_ms) }, clock(d.at_ms)), h('b', {}, d.handlers.join(', ')), ` at ${d.type}, ${plural(d.attempts, 'attempt')}`),
      h('pre', {}, d.error),
      may('operator') && h('p', { class: 'buttons' },
        d.handlers.every(retriable) && h('button', { onclick: () => one(b.name, d.pos, 'retry') }, 'Retry'),
        h('button', { onclick: () => one(b.name, d.pos, 'drop') }, 'Drop'))))),
    list.length > 0 && total > list.length && h('p', { class: 'empty' }, `The first ${number(list.length)} of ${number(total)}.`),
  ]
}
