// The page with what a worker prints. It follows the output, wherever the bot runs.
import { h, withCode } from './dom.js'
import { get, polled } from './api.js'
import { empty, loaded, time } from './parts.js'
import { address, here, query } from './route.js'
import { number } from './text.js'
/** @import { Loaded } from './read.js' */
/** @import { Page } from './types.js' */

/**
 * @typedef {{ at_ms: number, node: string, stream: string, text: string, kind?: string, part?: string }} Line
 * @typedef {{ lines: Line[], cursor: string, more?: boolean, missing: { message: string }[] }} Answer
 *
 * What has been read for one bot and one filter.
 * @typedef {object} Followed
 * @property {string} id
 * @property {string} cursor
 * @property {(Line & { key: number })[]} lines
 * @property {Answer['missing']} missing
 */

const firstLines = 300
const keptLines = 1000
const mostLines = 10000
// A stack follows its error's first line in JavaScript, and precedes it in Python.
const linesAround = 12

const wantedLines = () => Math.min(Number(address().params.lines) || firstLines, mostLines)

/** @type {Followed | undefined} */
let followed
let linesRead = 0

/**
 * pattern makes a regular expression that finds a text in upper or lower case.
 * @param {string} text
 */
const pattern = (text) => text && `(?i)${text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')}`

/**
 * follow reads the lines that have come since its last call.
 * @param {string} bot
 * @param {string} filter
 * @param {number} wanted how many lines the first call reads
 */
async function follow(bot, filter, wanted) {
  const id = JSON.stringify([bot, filter, wanted])
  if (followed?.id !== id) followed = { id, cursor: '', lines: [], missing: [] }
  const mine = followed
  const around = filter && linesAround
  const params = { bot, grep: pattern(filter), before: around, after: around }
  const isFirst = !mine.cursor
  /** @type {Answer} */
  let answer = await get(`/logs${query({ ...params, cursor: mine.cursor, last: isFirst && wanted })}`)
  const all = answer.lines
  while (isFirst && answer.more && all.length < wanted) {
    answer = await get(`/logs${query({ ...params, cursor: answer.cursor })}`)
    all.push(...answer.lines)
  }
  const fresh = all.map((line) => ({ ...line, key: linesRead++ }))
  mine.lines = (isFirst ? fresh : mine.lines.concat(fresh)).slice(-Math.max(wanted, keptLines))
  mine.missing = answer.missing
  // A bot may print faster than the page reads. The page then skips to the end.
  mine.cursor = !isFirst && answer.more ? '' : answer.cursor
  return mine
}

const read = polled(follow)

/**
 * Only `stream` tells botnode's own lines apart, so a program can't imitate one.
 * @param {Followed['lines'][number]} line
 * @param {string} filter in lower case
 */
const item = ({ key, at_ms: at, node, stream, kind, part, text }, filter) =>
  h('li', { key, class: !text.toLowerCase().includes(filter) && 'around', 'data-stream': stream, 'data-kind': kind },
    time(at),
    h('span', { class: 'from' }, stream === 'botnode' ? 'botnode' : node, part && ` [${part}]`),
    h('samp', {}, text))

/** @param {string} filter */
function filterField(filter) {
  const onsubmit = (/** @type {SubmitEvent & { target: HTMLFormElement }} */ e) => {
    e.preventDefault()
    location.hash = here({ filter: e.target.filter.value })
  }
  const label = 'Show only lines with this text'
  return h('form', { key: `filter ${filter}`, onsubmit },
    h('input', {
      name: 'filter', type: 'search', value: filter, placeholder: label, 'aria-label': label, autocomplete: 'off',
      spellcheck: 'false', maxlength: 200,
    }),
    h('button', {}, 'Filter'))
}

/** @param {number} shown */
const older = (shown) => h('p', { key: 'older', class: 'facts' }, `These are the newest ${number(shown)} lines. `,
  shown < mostLines ? h('a', { href: here({ lines: shown * 4 }) }, 'Show older lines')
    : withCode('`botnode logs --since` has more.'))

/**
 * @param {Followed} output
 * @param {string} filter
 */
function lines(output, filter) {
  const none = filter ? 'No line has this text.' : 'The bot has printed nothing yet.'
  const items = output.lines.map((line) => item(line, filter.toLowerCase()))
  return [
    items.length >= wantedLines() && older(items.length),
    items.length === 0 ? empty(none) : h('div', { key: 'lines', class: 'lines', tabindex: 0 }, h('ol', {}, items)),
    output.missing.map((node) => h('p', { class: 'missing' }, node.message)),
  ]
}

/** @type {Page} */
export function outputPage(overview, bot, draw) {
  const filter = address().params.filter ?? ''
  /** @type {Loaded<Followed>} */
  const answer = read(overview, draw, bot, filter, wantedLines())
  return h('section', { class: 'output' },
    h('div', { key: 'heading', class: 'heading' }, h('h2', {}, 'Output'), filterField(filter)),
    loaded(answer, (output) => lines(output, filter)))
}
