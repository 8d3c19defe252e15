// The view for the bot's author.
import { h } from './dom.js'
import { clock, full, ms, number, rate } from './text.js'
import { letters } from './letters.js'
import { timers } from './timers.js'

// chart draws what was counted in each of the last seconds.
function chart(title, list, bad) {
  const top = Math.max(...list, ...(bad ?? []), 4)
  const line = (values) => values.map((n, i) => `${i ? 'L' : 'M'}${i} ${(40 - (n / top) * 38).toFixed(2)}`).join('')
  const recent = list.slice(-5).reduce((a, b) => a + b, 0) / 5
  return h('figure', {},
    h('figcaption', {}, h('b', {}, rate(recent)), ` ${title} a second`),
    h('svg', { viewBox: `0 0 ${list.length - 1} 40`, preserveAspectRatio: 'none', 'aria-hidden': true },
      h('path', { class: 'area', d: `${line(list)}L${list.length - 1} 40L0 40Z` }), h('path', { class: 'line', d: line(list) }),
      bad?.some(Boolean) && h('path', { class: 'line bad', d: line(bad) })),
    h('p', { class: 'axis' }, h('span', {}, 'a minute ago'), h('span', {}, `at most ${number(top)}`), h('span', {}, 'now')))
}

function handlers(list, b) {
  if (list.length === 0 && b.worker) {
    return h('p', { class: 'empty' }, 'The bot\'s listeners run in its worker, which the first view shows.')
  }
  if (list.length === 0) {
    return h('p', { class: 'empty' }, 'No handler ran in the last five minutes. Write to the bot in a channel that it can see, or run one of its commands.')
  }
  return h('table', {},
    h('thead', {}, h('tr', {}, ['Handler or command', 'Runs', 'Failed', 'Median', '95 %'].map((t) => h('th', {}, t)))),
    h('tbody', {}, list.slice(0, 50).map((x) => h('tr', { key: x.name },
      h('td', {}, x.name), h('td', {}, number(x.count)), h('td', { class: x.failed ? 'bad' : '' }, number(x.failed)),
      h('td', {}, ms(x.p50_ms)), h('td', {}, ms(x.p95_ms))))))
}

function errors(list) {
  if (list.length === 0) return h('p', { class: 'empty' }, 'No handler has failed since the nodes started.')
  return h('ul', { class: 'errors' }, list.slice(0, 30).map((x) => h('li', { key: x.id },
    h('p', {}, h('time', { title: full(x.at_ms) }, clock(x.at_ms)), h('b', {}, x.handler), ` on ${x.node}`, x.times > 1 && `, ${x.times} times`),
    h('pre', {}, x.error || x.message),
    x.stack && h('details', {}, h('summary', {}, 'Stack'), h('pre', {}, x.stack)))))
}

function limits(b, a) {
  const limited = Object.entries(a?.limited ?? {})
  const row = (name, value, bad) => [h('dt', {}, name), h('dd', { class: bad ? 'bad' : '' }, value)]
  return h('dl', { class: 'limits' },
    row('Session starts left today', b.identify.limit ? `${number(b.identify.remaining)} of ${number(b.identify.limit)}` : 'not known yet', b.identify.remaining * 10 < b.identify.limit),
    row('Requests that wait for a limit', number(a?.waiting ?? 0)),
    row('Answers 429', limited.length ? limited.map(([scope, n]) => `${number(n)} (${scope})`).join(', ') : 'none', limited.length > 0),
    row('Invalid requests in ten minutes', `${number(b.rest_invalid)} of 10,000`, b.rest_invalid > 5000))
}

export function bot(v, name, draw) {
  const b = v.status.bots.find((x) => x.name === name)
  if (!b) return h('p', { class: 'empty' }, 'No bot runs here yet. The first view says what the cluster waits for.')
  const a = v.activity.find((x) => x.bot === name)
  const none = new Array(60).fill(0)
  return [
    h('div', { key: 'charts', class: 'charts' }, chart('events', a?.events ?? none), chart('handler runs', a?.answers ?? none, a?.failures)),
    h('div', { key: 'columns', class: 'columns' },
      h('section', {}, h('h2', {}, 'From the event to the handler\'s end'), handlers(a?.handlers ?? [], b),
        h('h2', {}, 'Errors'), errors(v.timeline.filter((x) => x.handler && x.bot === name))),
      h('section', {}, h('h2', {}, 'Limits'), limits(b, a), h('h2', {}, 'Dead letters'), letters(v, b, draw),
        b.timers && [h('h2', {}, 'Timers'), timers(v, b, draw)])),
  ]
}
