// The bot's errors in groups by cause and place, and the page that shows them beside the dead letters.
import { h } from './dom.js'
import { firstLine, letterGroups } from './letters.js'
import { commandLink, empty, joined, link, loaded, origin, pager, time } from './parts.js'
import { namer, reader } from './read.js'
import { address } from './route.js'
import { number, plural } from './text.js'
/** @import { Reader } from './read.js' */
/** @import { Happening, Names, Overview, Page } from './types.js' */

/**
 * @typedef {object} ErrorGroup
 * @property {string} id
 * @property {'failed' | 'panicked' | 'crashed' | 'refused' | 'caught' | 'died' | 'interrupted' | 'unanswered'} kind
 * @property {string} [place]
 * @property {boolean} [mixed]
 * @property {number} count
 * @property {number} guilds
 * @property {number} users
 * @property {number} first_ms
 * @property {number} [release]
 * @property {string} [commit]
 * @property {string} [version]
 * @property {string[]} nodes
 * @property {Happening} latest
 * @property {{ pos?: number, type: string, kind?: string, name?: string, user?: string }[]} [interrupted]
 */

/** @type {Reader<ErrorGroup[]>} */
const read = reader(2)
const readNames = namer()

const pageSize = 10
const caught = 'The bot\'s own code caught this error, and printed it'

/** @param {ErrorGroup} group */
function broughtBy({ release, commit, version }) {
  if (release) return ` with release ${release}${commit ? ` (${commit.slice(0, 7)})` : ''}`
  return version && ` with version ${version}`
}

/** @param {ErrorGroup} group */
function interruptedEvents({ interrupted = [] }) {
  return interrupted.map(({ pos, type, kind, name, user }) => h('p', { class: 'facts' }, joined([
    `interrupted ${kind === 'command' ? `/${name}` : kind || type}`,
    user && `user ${user}`,
    pos && link('story', { ref: pos }, 'Story'),
  ])))
}

/**
 * @param {ErrorGroup} group
 * @param {Names} names
 */
function errorGroup(group, names) {
  const { id, kind, place, mixed, count, guilds, users, nodes, latest } = group
  const { handler, pos, message, stack, error = '' } = latest
  const line = firstLine(error)
  const whole = [error !== line && error.trim(), stack].filter(Boolean).join('\n\n')
  return h('li', { key: id, 'data-error': id, 'data-kind': kind },
    h('b', { class: 'count' }, number(count)),
    h('div', {},
      h('p', { class: 'title' }, h('b', {}, message), place && [' at ', h('code', {}, place)],
        handler && [' in ', commandLink(handler)],
        kind === 'caught' && [' ', h('span', { class: 'tag', title: caught }, 'caught')]),
      line && h('pre', {}, line),
      h('p', { class: 'facts' }, joined([
        mixed && 'various causes',
        users > 0 && plural(users, 'user'),
        guilds > 0 && plural(guilds, 'guild'),
        ['first ', time(group.first_ms), broughtBy(group)],
        ['last ', time(latest.at_ms), latest.part && ` in part ${latest.part}`],
        pos && link('story', { ref: pos }, 'Story'),
      ])),
      h('details', {},
        h('summary', {}, stack ? 'Stack and details' : 'Details'),
        whole && h('pre', {}, whole),
        interruptedEvents(group),
        h('p', { class: 'facts' }, joined([`id ${id}`, `on ${nodes.join(', ')}`, origin(latest, names)])))))
}

/**
 * @param {Overview} overview
 * @param {() => void} draw
 * @param {{ bot: string, handler?: string }} params
 */
export const errorGroups = (overview, draw, params) => loaded(read(overview, draw, '/errors', params), (groups) => {
  if (groups.length === 0) return empty('None.')
  const first = Math.max(Number(address().params.skip) || 0, 0)
  const next = first + pageSize
  const shown = groups.slice(first, next)
  const names = readNames(overview, params.bot, draw, shown.map((group) => group.latest))
  return [
    h('ul', { class: 'groups' }, shown.map((group) => errorGroup(group, names))),
    pager('skip', next < groups.length && String(next)),
  ]
})

/**
 * errorWithID shows the error that has an id, if there is one.
 * @param {Overview} overview
 * @param {() => void} draw
 * @param {{ bot: string, id: string }} wanted
 */
export function errorWithID(overview, draw, { bot, id }) {
  const group = read(overview, draw, '/errors', { bot }).value?.find((other) => other.id === id)
  const names = group && readNames(overview, bot, draw, [group.latest])
  return names && h('section', { key: 'error' }, h('ul', { class: 'groups' }, errorGroup(group, names)))
}

/** @type {Page} */
export const errorsPage = (overview, bot, draw) => h('div', { class: 'columns' },
  h('section', {}, h('h2', {}, 'Errors'), errorGroups(overview, draw, { bot })),
  h('section', {}, h('h2', {}, 'Dead letters'), letterGroups(overview, draw, { bot })))
