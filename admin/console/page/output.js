// The page with what a worker prints. It follows the output, wherever the bot runs.
import { h } from './dom.js'
import { get, polled } from './api.js'
import { empty, loaded, time } from './parts.js'
import { address, here, query } from './route.js'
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
const mostLines = 1000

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
 */
async function follow(bot, filter) {
  const id = JSON.stringify([bot, filter])
  if (followed?.id !== id) followed = { id, cursor: '', lines: [], missing: [] }
  const mine = followed
  const { cursor } = mine
  /** @type {Answer} */
  const answer = await get(`/logs${query({ bot, grep: pattern(filter), cursor, last: !cursor && firstLines })}`)
  const fresh = answer.lines.map((line) => ({ ...line, key: linesRead++ }))
  mine.lines = (cursor ? mine.lines.concat(fresh) : fresh).slice(-mostLines)
  mine.missing = answer.missing
  // A bot may print faster than the page reads. The page then skips to the end.
  mine.cursor = cursor && answer.more ? '' : answer.cursor
  return mine
}

const read = polled(follow)

/**
 * Only `stream` tells botnode's own lines apart, so a program can't imitate one.
 * @param {Followed['lines'][number]} line
 */
const item = ({ key, at_ms: at, node, stream, kind, part, text }) =>
  h('li', { key, 'data-stream': stream, 'data-kind': kind },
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

/**
 * @param {Followed} output
 * @param {string} filter
 */
function lines(output, filter) {
  const none = filter ? 'No line has this text.' : 'The bot has printed nothing yet.'
  return [
    output.lines.length === 0 ? empty(none)
      : h('div', { key: 'lines', class: 'lines', tabindex: 0 }, h('ol', {}, output.lines.map(item))),
    output.missing.map((node) => h('p', { class: 'missing' }, node.message)),
  ]
}

/** @type {Page} */
export function outputPage(overview, bot, draw) {
  const filter = address().params.filter ?? ''
  /** @type {Loaded<Followed>} */
  const answer = read(overview, draw, bot, filter)
  return h('section', { class: 'output' },
    h('div', { key: 'heading', class: 'heading' }, h('h2', {}, 'Output'), filterField(filter)),
    loaded(answer, (output) => lines(output, filter)))
}
