// @ts-nocheck: older than the checks of tools/lint-js
// The view for the bot's author.
import { h } from './dom.js'
import { charts, readSeries, span, spanChoice } from './charts.js'
import { commandLink, heading, loaded, row } from './parts.js'
import { schedules } from './schedules.js'
import { ms, number } from './text.js'
import { timers } from './timers.js'

function handlers(list, b) {
  if (list.length === 0 && b.worker) {
    return h('p', { class: 'empty' }, 'The bot\'s listeners run in its worker: see the Now tab.')
  }
  if (list.length === 0) {
    return h('p', { class: 'empty' }, `No handler ran in the last ${span()}. Write to the bot in a channel that it can see, or run one of its commands.`)
  }
  return h('table', {},
    h('caption', {}, 'Times are from the event to the handler\'s end.'),
    h('thead', {}, h('tr', {}, ['Name', 'Runs', 'Failed', 'Median', '95 %'].map((t) => h('th', {}, t)))),
    h('tbody', {}, list.slice(0, 50).map((x) => h('tr', { key: x.name },
      h('td', {}, commandLink(x.name)), h('td', {}, number(x.count)), h('td', { class: x.failed ? 'bad' : '' }, number(x.failed)),
      h('td', {}, ms(x.p50_ms)), h('td', {}, ms(x.p95_ms))))))
}

function limits(b, a) {
  const limited = Object.entries(a?.limited ?? {})
  return h('dl', { class: 'limits' },
    row('Session starts left today', b.identify.limit ? `${number(b.identify.remaining)} of ${number(b.identify.limit)}` : 'not known yet', b.identify.remaining * 10 < b.identify.limit),
    row('Requests waiting for a rate limit', number(a?.waiting ?? 0)),
    row('429 responses', limited.length ? limited.map(([scope, n]) => `${number(n)} (${scope})`).join(', ') : 'none', limited.length > 0),
    row('Invalid requests in ten minutes', `${number(b.rest_invalid)} of 10,000`, b.rest_invalid > 5000))
}

export function bot(v, name, draw) {
  const b = v.status.bots.find((x) => x.name === name)
  const a = v.activity.find((x) => x.bot === name)
  const series = readSeries(v, draw, { bot: name })
  return [
    heading('Bot', b.user_name || name, spanChoice()),
    loaded(series, (s) => charts(s, ['events', 'runs', 'times', 'requests'])),
    h('div', { key: 'columns', class: 'columns' },
      h('section', {}, h('h2', {}, 'Handlers and commands'), series.value && handlers(series.value.handlers, b)),
      h('section', {}, h('h2', {}, 'Limits'), limits(b, a),
        h('h2', {}, 'Schedules'), h('div', {}, schedules(v, name, draw)),
        b.timers && [h('h2', {}, 'Timers'), timers(v, b, draw)])),
  ]
}
