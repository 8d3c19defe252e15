// The pages of a dead letter, and of a group of them.
import { ask, h, say } from './dom.js'
import { may, path } from './api.js'
import { bulkButtons, firstLine, handlersOf, post, readGroups, retriable } from './letters.js'
import { empty, heading, joined, link, loaded, origin, pager, row, time } from './parts.js'
import { namer, reader } from './read.js'
import { address } from './route.js'
import { oneStory } from './story.js'
import { number, plural } from './text.js'
/** @import { Letter } from './letters.js' */
/** @import { Reader } from './read.js' */
/** @import { Names, Page } from './types.js' */

/** @type {Reader<Letter[]>} */
const readList = reader(5)
/** @type {Reader<Letter & { payload?: unknown }>} */
const readOne = reader(5)
const readNames = namer()

const pageSize = 20

/** @param {Letter} letter */
async function retry({ pos, bot }) {
  if (await post(path`/dead-letters/${pos}/retry?bot=${bot}`)) say('Retried')
}

/** @param {Letter} letter */
async function drop({ pos, bot }) {
  if (!await ask(`Drop dead letter ${pos}?`, 'The event is deleted. This can\'t be undone.', 'Drop')) return
  if (await post(path`/dead-letters/${pos}/drop?bot=${bot}`)) say('Dropped')
}

/** @param {Letter} letter */
const buttons = (letter) => may('operator') && h('span', { class: 'buttons' },
  retriable(letter) && h('button', { 'data-retry': true, onclick: () => retry(letter) }, 'Retry'),
  h('button', { 'data-drop': true, onclick: () => drop(letter) }, 'Drop'))

/**
 * @param {Letter} letter
 * @param {Names} names
 */
const item = (letter, names) => h('li', { key: letter.pos, 'data-letter': letter.pos },
  link('letter', { pos: letter.pos }, letter.pos),
  h('span', { class: 'facts' }, joined([time(letter.at_ms), letter.type, origin(letter, names)])),
  buttons(letter))

/** @type {Page} */
export function groupPage(overview, bot, draw) {
  const { group, guild, cursor } = address().params
  if (!group) return empty('The URL specifies no group of dead letters.')
  const filter = { bot, group, guild }
  const answer = readList(overview, draw, '/dead-letters', { ...filter, cursor, limit: pageSize })
  const [summary] = readGroups(overview, draw, filter).value?.filter((g) => g.id === group) ?? []
  const count = summary && plural(summary.count, 'dead letter')
  const names = readNames(overview, bot, draw, answer.value ?? [])
  return [
    heading(guild ? 'Group, in one guild' : 'Group', count ?? 'Dead letters', summary &&
      h('span', { class: 'buttons', 'data-all': true }, bulkButtons(filter, count, retriable(summary.latest)))),
    h('section', { key: 'letters' },
      summary && h('div', { key: 'cause', class: 'cause' },
        h('pre', { title: summary.cause }, firstLine(summary.latest.error)),
        h('p', { class: 'facts' }, 'failed in ', handlersOf(summary.latest))),
      loaded(answer, (list) => [
        list.length === 0 && empty('No dead letters are left here. ', link('errors', {}, 'Show all groups')),
        h('ul', { key: 'list', class: 'letters' }, list.map((letter) => item(letter, names))),
        pager('cursor', answer.next),
      ])),
  ]
}

/**
 * payload indents the payload in a letter's JSON. Where the browser can, it keeps the digits of numbers above 2^53,
 * such as the ids in a timer's value.
 * @param {string} text
 */
function payload(text) {
  const { rawJSON } = /** @type {{ rawJSON?: (source: string) => unknown }} */ (JSON)
  /** @type {(key: string, value: unknown, context?: { source: string }) => unknown} */
  const exact = (_, value, context) => (typeof value === 'number' && context ? rawJSON?.(context.source) : value)
  return JSON.stringify(JSON.parse(text, exact).payload, null, 2)
}

/**
 * @param {Letter & { payload?: unknown }} letter
 * @param {string} text its JSON
 * @param {Names} names
 */
const details = (letter, text, names) => [
  h('div', { class: 'cause' }, h('pre', {}, letter.error)),
  h('dl', { class: 'facts-list' },
    row('Failed in', handlersOf(letter)),
    row('Attempts', number(letter.attempts)),
    row('Event', [`${letter.type} on shard ${letter.shard}, `, time(letter.at_ms)]),
    origin(letter, names) && row('From', origin(letter, names)),
    row('Group', link('letters', { group: letter.group }, 'Dead letters with this cause'))),
  letter.refused && empty('This dead letter was caused by a guild or user, so it is dropped within three days.'),
  letter.payload === undefined
    ? empty('Viewing the payload requires the operator right.')
    : h('details', {}, h('summary', {}, 'Payload'), h('pre', {}, payload(text))),
]

/** @type {Page} */
export function letterPage(overview, bot, draw) {
  const { pos } = address().params
  if (!/^\d+$/.test(pos)) return empty('The URL specifies no dead letter.')
  const answer = readOne(overview, draw, `/dead-letters/${pos}`, { bot })
  const gone = answer.status === 404
  const names = readNames(overview, bot, draw, answer.value ? [answer.value] : [])
  return [
    heading('Dead letter', pos, !gone && answer.value && buttons(answer.value)),
    h('div', { key: 'columns', class: 'columns side-first' },
      oneStory(overview, draw, { bot, ref: pos }),
      h('section', { class: 'spaced' }, gone
        ? empty('There is no such dead letter. It may have been retried or dropped.')
        : loaded(answer, (letter) => details(letter, answer.text ?? '', names)))),
  ]
}
