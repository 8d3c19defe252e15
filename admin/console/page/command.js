// The page of a command or a handler.
import { h } from './dom.js'
import { charts, readSeries, spanChoice } from './charts.js'
import { errorGroups } from './errors.js'
import { letterGroups } from './letters.js'
import { empty, heading, loaded } from './parts.js'
import { address } from './route.js'
import { stories } from './story.js'
/** @import { Page } from './types.js' */

const none = 'Events are listed only for commands and schedules. For other handlers, search by guild or user.'

/** @type {Page} */
export function commandPage(overview, bot, draw) {
  const { name } = address().params
  if (!name) return empty('The URL specifies no command.')
  return [
    heading('Command or handler', name, spanChoice()),
    loaded(readSeries(overview, draw, { bot, handler: name }), (series) => charts(series, ['runs', 'times'])),
    h('div', { key: 'columns', class: 'columns side-first' },
      stories(overview, draw, { bot, command: name }, none),
      h('section', {},
        h('h2', {}, 'Errors'),
        errorGroups(overview, draw, { bot, handler: name }),
        h('h2', {}, 'Dead letters'),
        letterGroups(overview, draw, { bot, handler: name }))),
  ]
}
