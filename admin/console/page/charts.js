// Charts of the last hour or day, with deploys, take-overs and outages marked.
import { h } from './dom.js'
import { loaded, time } from './parts.js'
import { reader } from './read.js'
import { choice, chosen } from './route.js'
import { bytes, clock, ms, number, rate, since } from './text.js'
import { sentence } from './timeline.js'
/** @import { Reader } from './read.js' */
/** @import { Bot, Happening, Overview, PointField, Series } from './types.js' */

/**
 * A chart draws one field of a series as an area, and may draw a second in front of it.
 * @typedef {object} Chart
 * @property {string} title a plural, if the values are counts
 * @property {PointField} field
 * @property {{ field: PointField, title: string }} [second]
 * @property {boolean} [duration] the values are milliseconds, not counts
 * @property {(value: number) => string} [gauge] writes a value that is measured, not counted
 * @property {{ value: number, isOfEachPart: boolean }} [limit]
 */

/** @satisfies {Record<string, Chart>} */
const kinds = {
  events: { title: 'events', field: 'events' },
  runs: { title: 'runs', field: 'runs', second: { field: 'failures', title: 'failed' } },
  times: { title: 'for 95 % of runs', field: 'p95_ms', second: { field: 'p50_ms', title: 'median' }, duration: true },
  requests: { title: 'requests', field: 'requests', second: { field: 'limited', title: 'rate limited' } },
  memory: { title: 'memory', field: 'memory_bytes', gauge: bytes },
  cpu: { title: 'CPU', field: 'cpu_percent', gauge: (/** @type {number} */ percent) => `${rate(percent)} %` },
}

const spans = { hour: 'Hour', day: 'Day' }
const height = 40
const dotLevel = -2
const listedMarks = 6
const leastCPUScale = 10 // percent, so that an idle bot doesn't look busy

/** @type {Reader<Series>} */
const read = reader(10)
/** @type {Reader<Series>} */
const readUsage = reader(10)
/** @type {Reader<{ config: { worker_max_memory?: number } }>} */
const readConfig = reader(10)

export const span = () => chosen('span', spans)
export const spanChoice = () => choice('Time span', 'span', spans)

/**
 * readSeries reads the series of the bot or one of its handlers, by default for the address's span.
 * @param {Overview} overview
 * @param {() => void} draw
 * @param {{ bot: string, handler?: string, span?: string }} params
 */
export const readSeries = (overview, draw, params) => read(overview, draw, '/series', { span: span(), ...params })

/**
 * area outlines values as steps, each one unit wide.
 * @param {number[]} values
 * @param {number} top
 */
const area = (values, top) => `M0 ${height}${values.map((n) => `V${level(n, top).toFixed(2)}h1`).join('')}V${height}Z`

/**
 * level keeps a small value visible beside large ones.
 * @param {number} value
 * @param {number} top
 */
const level = (value, top) => (value > 0 ? height - Math.max(1, (value / top) * (height - 2)) : height)

/** @param {number} at */
const minute = (at) => clock(at).slice(0, 5)

/**
 * @param {Series} series
 * @param {Chart} chart
 */
function caption({ points, p50_ms: median, p95_ms: slow }, { title, field, second, duration, gauge, limit }) {
  if (gauge) {
    const measured = points.filter((p) => p.memory_bytes > 0)
    const mean = measured.reduce((sum, p) => sum + p[field], 0) / measured.length
    return [
      h('b', {}, measured.length > 0 ? gauge(mean) : '–'), ` ${title} on average`,
      limit && h('small', { class: 'limit' }, `limit ${gauge(limit.value)}`, limit.isOfEachPart && ' for each part'),
    ]
  }
  if (duration) {
    if (!points.some((p) => p.runs > 0)) return [h('b', {}, '–'), ` ${title}`]
    return [h('b', {}, ms(slow)), ` ${title}`, h('small', {}, `median ${ms(median)}`)]
  }
  const sum = (/** @type {PointField} */ name) => points.reduce((n, p) => n + p[name], 0)
  return [
    h('b', {}, number(sum(field))), ` ${sum(field) === 1 ? title.slice(0, -1) : title}`,
    second && sum(second.field) > 0 && h('small', { class: 'bad' }, `${number(sum(second.field))} ${second.title}`),
  ]
}

/**
 * @param {Series} series
 * @param {Chart} chart
 */
function figure(series, chart) {
  const { points, marks, step_ms: step } = series
  const { title, field, second, duration, gauge, limit } = chart
  const format = gauge ?? (duration ? ms : number)
  const peak = Math.max(...points.map((p) => p[field]))
  const line = limit && !limit.isOfEachPart ? limit.value : 0
  const top = Math.max(peak, line, field === 'cpu_percent' ? leastCPUScale : 0)
  const x = (/** @type {Happening} */ mark) => ((mark.at_ms - points[0].at_ms) / step).toFixed(2)
  return h('figure', { key: field, 'data-chart': field },
    h('figcaption', {}, caption(series, chart)),
    h('svg', { viewBox: `0 0 ${points.length} ${height}`, preserveAspectRatio: 'none', 'aria-hidden': true },
      h('path', { class: 'area', d: area(points.map((p) => p[field]), top) }),
      second && h('path', { class: duration ? 'area' : 'area bad', d: area(points.map((p) => p[second.field]), top) }),
      line > 0 && h('line', { class: 'limit', x1: 0, x2: points.length, y1: level(line, top), y2: level(line, top) }),
      marks.map((m) => [ // a dot above all data, on a dotted line, so that no mark looks like a peak
        h('line', { class: `mark ${m.kind}`, x1: x(m), x2: x(m), y1: dotLevel, y2: height }),
        h('line', { class: `mark dot ${m.kind}`, x1: x(m), x2: x(m), y1: dotLevel, y2: dotLevel }),
      ]),
      points.map((p, i) => h('rect', { class: 'point', x: i, width: 1, height },
        h('title', {}, `${minute(p.at_ms)}: ${format(p[field])} ${title}`,
          second && `, ${format(p[second.field])} ${second.title}`)))),
    h('p', { class: 'axis' },
      h('span', {}, span() === 'day' ? '24 h ago' : minute(points[0].at_ms)),
      h('span', {}, peak > 0 && `peak ${format(peak)}${duration || gauge ? '' : ` in ${since(step / 1000)}`}`),
      h('span', {}, 'now')))
}

/** @param {Happening[]} marks */
function legend(marks) {
  const items = marks.toReversed().map((m) => h('li', { key: m.id, class: m.kind, 'data-mark': m.kind },
    h('i', {}), time(m.at_ms), ' ', sentence(m)))
  const earlier = items.slice(listedMarks)
  return h('div', { key: 'marks', class: 'marks' },
    h('ul', {}, items.slice(0, listedMarks)),
    earlier.length > 0 && h('details', {}, h('summary', {}, `${earlier.length} earlier`), h('ul', {}, earlier)))
}

/**
 * @param {Series} series
 * @param {(keyof typeof kinds)[]} names
 */
export const charts = (series, names) => series.points.length > 0 && [
  h('div', { key: 'charts', class: 'charts' }, names.map((name) => figure(series, kinds[name]))),
  series.marks.length > 0 && legend(series.marks),
]

/**
 * usageCharts shows a worker's memory and CPU.
 * @param {Overview} overview
 * @param {Bot} bot
 * @param {() => void} draw
 */
export function usageCharts(overview, { name, worker }, draw) {
  const value = readConfig(overview, draw, '/config', { bot: name }).value?.config.worker_max_memory
  const limit = value ? { value, isOfEachPart: Boolean(worker?.parts?.length) } : undefined
  const show = (/** @type {Series} */ series) => {
    // The node leaves out what is 0.
    const points = series.points.map((p) => Object.assign({ memory_bytes: 0, cpu_percent: 0 }, p))
    const figures = [{ ...kinds.memory, limit }, kinds.cpu].map((chart) => figure({ ...series, points }, chart))
    return [h('div', { key: 'charts', class: 'charts' }, figures), series.marks.length > 0 && legend(series.marks)]
  }
  return h('section', { key: 'usage', class: 'usage' },
    h('div', { key: 'heading', class: 'heading' }, h('h2', {}, 'Memory and CPU'), spanChoice()),
    loaded(readUsage(overview, draw, '/series', { bot: name, span: span() }), show))
}
