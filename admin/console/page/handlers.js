// The table of a bot's commands and handlers, with their counts, errors and times.
import { h } from './dom.js'
import { commandLink, empty } from './parts.js'
import { ms, number } from './text.js'
/** @import { HandlerActivity } from './types.js' */

/**
 * A run may both fail and give no answer, so the two numbers aren't added.
 * @param {HandlerActivity} x
 */
const errors = ({ failed, unanswered }) =>
  [failed > 0 && number(failed), unanswered && `${number(unanswered)} unanswered`].filter(Boolean).join(', ') || '0'

/** @param {HandlerActivity} x */
const line = (x) => h('tr', { key: x.name, 'data-command': x.name },
  h('td', {}, commandLink(x.name)),
  h('td', {}, number(x.count)),
  h('td', { class: (x.failed > 0 || Boolean(x.unanswered)) && 'bad' }, errors(x)),
  h('td', {}, ms(x.p50_ms)),
  h('td', {}, ms(x.p95_ms)))

/**
 * @param {HandlerActivity[]} list
 * @param {string} span
 */
export function handlerTable(list, span) {
  if (list.length === 0) {
    return empty(`None ran in the last ${span}. Use a command, or write to the bot in a channel that it can see.`)
  }
  return h('table', {},
    h('caption', {}, `In the last ${span}. Times are from the event to the end of its run.`),
    h('thead', {}, h('tr', {}, ['Name', 'Runs', 'Errors', 'Median', '95 %'].map((title) => h('th', {}, title)))),
    h('tbody', {}, list.map(line)))
}
