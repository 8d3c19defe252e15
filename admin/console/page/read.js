// What pages read besides the overview.
import { polled, request } from './api.js'
import { query } from './route.js'
/** @import { Params } from './route.js' */
/** @import { Found, Names, Origin, Overview } from './types.js' */

/**
 * The last answer to a request. `value` is undefined before the first; `text` is its JSON, and `next` is the
 * cursor of the next page.
 * @template T
 * @typedef {{ value?: T, text?: string, next?: string, error?: string, status?: number }} Loaded
 */

/**
 * @template T
 * @typedef {(overview: Overview, draw: () => void, path: string, params: Params) => Loaded<T>} Reader
 */

/**
 * reader returns a function that a page calls each time it is drawn. It keeps the answer to one request, so a page
 * needs a reader for each of its requests.
 * @template T
 * @param {number | ((overview: Overview) => number)} polls how many overviews an answer is kept for
 * @returns {Reader<T>}
 */
export function reader(polls) {
  const every = typeof polls === 'number' ? () => polls : polls
  const read = polled((/** @type {string} */ url) => request('GET', url), every)
  return (overview, draw, path, params) => {
    /** @type {Loaded<{ value: T, text: string, headers: Headers }>} */
    const { value: answer, error, status } = read(overview, draw, path + query(params))
    return { ...answer, next: answer?.headers.get('Botnode-Cursor') ?? '', error, status }
  }
}

/**
 * namer returns a function that looks up the names of events' guilds, channels and users in the cache.
 * @returns {(overview: Overview, bot: string, draw: () => void, events: Origin[]) => Names}
 */
export function namer() {
  /** @type {Reader<Found>} */
  const read = reader(60)
  /** @type {Names} */
  let names = {} // the last ones stay while the next are read, so that names don't flicker
  return (overview, bot, draw, events) => {
    const ids = new Set(events.flatMap((e) => [e.guild_id, e.channel_id, e.user_id]).filter(Boolean))
    const found = ids.size > 0 && read(overview, draw, '/cache/search', { bot, q: [...ids].sort().join() }).value
    if (found) names = Object.fromEntries(found.matches.map((m) => [m.id, m.name]))
    return names
  }
}
