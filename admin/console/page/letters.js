// Events that handlers gave up, in groups by cause.
import { ask, h, say } from './dom.js'
import { may, refresh, request } from './api.js'
import { commandLink, empty, joined, link, loaded, pager, time } from './parts.js'
import { reader } from './read.js'
import { address, query } from './route.js'
import { number, plural } from './text.js'
/** @import { Loaded, Reader } from './read.js' */
/** @import { Bot, Origin, Overview } from './types.js' */

/**
 * @typedef {object} LetterFields
 * @property {number} pos
 * @property {string} bot
 * @property {number} shard
 * @property {string} type
 * @property {string[]} handlers
 * @property {number} attempts
 * @property {string} error
 * @property {number} at_ms
 * @property {boolean} [refused]
 * @property {string} group
 * @typedef {LetterFields & Origin} Letter
 *
 * @typedef {{ id: string, cause: string, count: number, first_ms: number, latest: Letter }} LetterGroup
 * @typedef {{ bot: string, group?: string, guild?: string, handler?: string }} Filter
 */

/**
 * Grouping reads all letters, so it is repeated the less often the more there are.
 * @type {Reader<LetterGroup[]>}
 */
const read = reader((overview) => 1 + Math.max(...overview.status.bots.map(letterCount)) / 10000)

const pageSize = 10
const bulkPatience = 30 * 60 * 1000

/** @param {Bot} bot */
const letterCount = (bot) => bot.dead_letters + (bot.refused ?? 0)

/** @param {string} handler */
export const ofWorker = (handler) => handler.startsWith('botnode: ')

/**
 * A worker's dead letter can only be dropped.
 * @param {Letter} letter
 */
export const retriable = (letter) => !letter.handlers.some(ofWorker)

/**
 * A group is named by its latest error, since its cause has placeholders also for Discord's codes.
 * @param {string} error
 */
export const firstLine = (error) => error.split('\n', 1)[0]

/** @param {Letter} letter */
export const handlersOf = (letter) => joined(letter.handlers.map((x) => (ofWorker(x) ? x : commandLink(x))))

/**
 * post sends a command about dead letters, and reports a failure.
 * @param {string} url
 * @returns {Promise<{ done: number, shared?: number, of_worker?: number } | undefined>} undefined if it failed
 */
export async function post(url) {
  try {
    return (await request('POST', url, null, bulkPatience)).value
  } catch (e) {
    say(/** @type {Error} */ (e).message, true)
  } finally {
    refresh()
  }
}

/**
 * all has the cluster retry or drop the letters of a filter. It goes on if the tab is closed.
 * @param {'retry' | 'drop'} verb
 * @param {Filter} filter
 * @param {string} what names the letters
 */
async function all(verb, filter, what) {
  const [name, doing, did, detail] = verb === 'drop'
    ? ['Drop', 'Dropping', 'Dropped', 'The events are deleted. This can\'t be undone.']
    : ['Retry', 'Retrying', 'Retried', 'Each event is retried. If it fails again, it returns to this list.']
  if (!await ask(`${name} ${what}?`, detail, `${name} all`)) return
  say(`${doing} ${what} …`)
  const counts = await post(`/dead-letters/${verb}${query(filter)}`)
  if (!counts) return
  say([
    `${did} ${plural(counts.done, 'event')}.`,
    counts.shared && `${number(counts.shared)} kept, because they also failed in other handlers.`,
    counts.of_worker && `${number(counts.of_worker)} belong to a worker and can only be dropped.`,
  ].filter(Boolean).join(' '))
}

/**
 * bulkButtons retry or drop the letters of a filter.
 * @param {Filter} filter
 * @param {string} what
 * @param {boolean} retry whether any of them can be retried
 */
export const bulkButtons = (filter, what, retry) => may('operator') && [
  retry && h('button', { 'data-retry': true, onclick: () => all('retry', filter, what) }, 'Retry all'),
  h('button', { 'data-drop': true, onclick: () => all('drop', filter, what) }, 'Drop all'),
]

/**
 * @param {LetterGroup} group
 * @param {Filter} filter
 */
function letterGroup({ id, cause, count, first_ms: first, latest }, filter) {
  const when = latest.at_ms - first >= 1000 ? [time(first), ' to ', time(latest.at_ms)] : time(first)
  const text = plural(count, 'dead letter')
  const { guild } = filter
  return h('li', { key: id, 'data-group': id },
    h('b', { class: 'count' }, number(count)),
    h('div', {},
      h('pre', { title: cause }, firstLine(latest.error)),
      h('p', { class: 'facts' }, joined([handlersOf(latest), latest.refused && 'refused by a guild or user', when])),
      h('p', { class: 'buttons' },
        count > 1 ? link('letters', { group: id, guild }, 'Show them') : link('letter', { pos: latest.pos }, 'Show it'),
        bulkButtons({ bot: filter.bot, guild, group: id }, text, retriable(latest)))))
}

/**
 * readGroups reads a page of groups.
 * @param {Overview} overview
 * @param {() => void} draw
 * @param {Filter & { cursor?: string, limit?: number }} params
 * @returns {Loaded<LetterGroup[]>}
 */
export function readGroups(overview, draw, params) {
  const bot = overview.status.bots.find((b) => b.name === params.bot)
  return bot && letterCount(bot) > 0 ? read(overview, draw, '/dead-letters/groups', params) : { value: [] }
}

/**
 * letterGroups lists the groups of a filter's letters, the largest first.
 * @param {Overview} overview
 * @param {() => void} draw
 * @param {Filter} filter
 */
export function letterGroups(overview, draw, filter) {
  const { cursor } = address().params
  const answer = readGroups(overview, draw, { ...filter, cursor, limit: pageSize })
  const none = filter.handler
    ? ['None for this handler. Dead letters of commands are listed under ', link('errors', {}, 'Errors'), '.']
    : 'None. An event whose handler keeps failing is kept here, to be retried once the handler is fixed.'
  return loaded(answer, (groups) => [
    groups.length === 0 && empty(cursor ? 'No more.' : none),
    h('ul', { class: 'groups' }, groups.map((group) => letterGroup(group, filter))),
    pager('cursor', answer.next),
    groups.length > 1 && may('operator') && h('p', { class: 'buttons total' },
      h('span', {}, 'All groups'),
      bulkButtons(filter, 'the dead letters of all groups', true)),
  ])
}
