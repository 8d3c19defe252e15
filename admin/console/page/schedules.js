// Functions that run at regular times.
import { h } from './dom.js'
import { commandLink, empty, loaded, time } from './parts.js'
import { reader } from './read.js'
import { full, since } from './text.js'
/** @import { Reader } from './read.js' */
/** @import { Page } from './types.js' */

/** @typedef {{ name: string, times: string, last_ms?: number, next_ms?: number, running?: boolean }} Schedule */

/** @type {Reader<Schedule[]>} */
const read = reader(2)

/** @param {number} at */
function next(at) {
  const seconds = (at - Date.now()) / 1000
  return h('time', { title: full(at) }, seconds < 1 ? 'now' : `in ${since(seconds)}`)
}

/** @param {Schedule} s */
const schedule = (s) => h('li', { key: s.name, 'data-schedule': s.name },
  h('p', {}, h('b', {}, commandLink(s.name)), ' ', h('code', {}, s.times), s.running && ' is running'),
  h('p', { class: 'facts' },
    s.last_ms ? ['last run ', time(s.last_ms)] : 'no run yet',
    s.next_ms ? [' · next ', next(s.next_ms)] : null))

/** @type {Page} */
export const schedules = (overview, bot, draw) => loaded(read(overview, draw, '/schedules', { bot }), (list) =>
  (list.length > 0 ? h('ul', { class: 'schedules' }, list.map(schedule)) : empty('The bot has no schedules.')))
