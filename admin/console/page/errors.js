// Handlers' errors in groups by cause, and the page that shows them beside the dead letters.
import { h } from './dom.js'
import { firstLine, letterGroups } from './letters.js'
import { commandLink, empty, joined, link, loaded, origin, pager, time } from './parts.js'
import { namer, reader } from './read.js'
import { address } from './route.js'
import { number } from './text.js'
/** @import { Reader } from './read.js' */
/** @import { Happening, Names, Overview, Page } from './types.js' */

/** @typedef {{ id: string, cause: string, count: number, nodes: string[], latest: Happening }} ErrorGroup */

/** @type {Reader<ErrorGroup[]>} */
const read = reader(2)
const readNames = namer()

const pageSize = 10

/**
 * @param {ErrorGroup} group
 * @param {Names} names
 */
function errorGroup({ id, cause, count, nodes, latest }, names) {
  const { handler, pos } = latest
  const when = pos ? link('story', { ref: pos }, time(latest.at_ms)) : time(latest.at_ms)
  const error = latest.error || latest.message || ''
  return h('li', { key: id, 'data-error': id },
    h('b', { class: 'count' }, number(count)),
    h('div', {},
      h('pre', { title: cause }, firstLine(error)),
      latest.error && h('p', { class: 'facts' }, latest.message),
      h('p', { class: 'facts' },
        joined([handler && commandLink(handler), `on ${nodes.join(', ')}`, ['last ', when], origin(latest, names)])),
      (latest.stack || error !== firstLine(error)) &&
        h('details', {},
          h('summary', {}, latest.stack ? 'Latest error and stack' : 'Latest error'),
          h('pre', {}, error, latest.stack && `\n\n${latest.stack}`))))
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
    h('p', { class: 'legend' }, 'The counts are approximate, and may lag by a minute.'),
    pager('skip', next < groups.length && String(next)),
  ]
})

/** @type {Page} */
export const errorsPage = (overview, bot, draw) => h('div', { class: 'columns even' },
  h('section', {}, h('h2', {}, 'Dead letters'), letterGroups(overview, draw, { bot })),
  h('section', {}, h('h2', {}, 'Errors'), errorGroups(overview, draw, { bot })))
