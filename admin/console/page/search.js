// The search: names lead to their pages, and ids and links to the stories of their events.
import { h } from './dom.js'
import { errorWithID } from './errors.js'
import { channelLink, commandLink, empty, guildLink, heading, loaded, userLink } from './parts.js'
import { reader } from './read.js'
import { address } from './route.js'
import { oneStory, stories } from './story.js'
/** @import { Reader } from './read.js' */
/** @import { Content, Found, Match, Page, Series } from './types.js' */

/** @type {Reader<Found>} */
const findID = reader(15)
/**
 * A search by name reads the whole cache, so it is repeated only when it is submitted again.
 * @type {Reader<Found>}
 */
const findName = reader(Infinity)
/** @type {Reader<Series>} */
const readDay = reader(Infinity)

const isID = /^\d+$/
const isLinkOrErrorID = /^https?:\/\/|\/channels\/|^\d+-[0-9a-f]{4}$/
const links = { guild: guildLink, channel: channelLink, user: userLink }
const kinds = { guild: 'Guild', channel: 'Channel', user: 'User' }
const signs = { guild: '', channel: '#', user: '@' }

/** @param {Match} m */
const guildOf = (m) => m.kind === 'channel' && m.guild_id && [' in ', guildLink(m.guild_id, m.guild_name)]

/**
 * @param {string} kind
 * @param {Content} what
 * @param {string} [id]
 */
const result = (kind, what, id) => h('li', { 'data-match': kind.toLowerCase() },
  h('span', { class: 'facts' }, kind), h('span', {}, what), id && h('code', { class: 'facts' }, id))

/** @type {Page} */
function byName(overview, bot, draw) {
  const { q } = address().params
  const handlers = readDay(overview, draw, '/series', { bot, span: 'day' }).value?.handlers ?? []
  const commands = handlers.filter((x) => x.name.toLowerCase().includes(q.toLowerCase().replace(/^\//, '')))
  const none = 'Nothing has this name. Only cached guilds, channels and members, and commands that ran in the ' +
    'last day, are found by name. An id or a message link works without the cache.'
  return [
    heading('Search', q),
    h('section', { key: 'matches' }, loaded(findName(overview, draw, '/cache/search', { bot, q }), (found) => [
      h('ul', { class: 'matches' },
        commands.map((x) => result('Command', commandLink(x.name))),
        found.matches.map((m) => result(kinds[m.kind], [links[m.kind](m.id, m.name), guildOf(m)], m.id))),
      found.partial ? empty('There may be more matches. Type more of the name.')
        : commands.length + found.matches.length === 0 && empty(none),
    ])),
  ]
}

/**
 * named is the heading for an id, with its name if the cache has it.
 * @param {Match | undefined} match
 * @param {string} kind
 * @param {string} id
 */
function named(match, kind, id) {
  if (!match) return heading(kind, id)
  const name = match.kind === 'guild' ? guildLink(id, match.name) : signs[match.kind] + match.name
  return heading(kinds[match.kind], [name, guildOf(match)], h('code', { class: 'facts' }, id))
}

/** @type {Page} */
export function searchPage(overview, bot, draw) {
  const { q, user, channel } = address().params
  const error = q && errorWithID(overview, draw, { bot, id: q })
  if (error) return [heading('Error', q), error]
  if (q && !isID.test(q) && !isLinkOrErrorID.test(q)) return byName(overview, bot, draw)
  const id = user || channel || (isID.test(q) && q)
  const match = id ? findID(overview, draw, '/cache/search', { bot, q: id }).value?.matches[0] : undefined
  const help = 'Why didn\'t the bot answer? Search above for the user\'s name or id, or paste a link to the message.'
  return [
    id ? named(match, user ? kinds.user : channel ? kinds.channel : 'Search', id)
      : q ? heading('Search', q) : h('p', { key: 'help', class: 'empty' }, help),
    stories(overview, draw, { bot, ref: q, user, channel }),
  ]
}

/** @type {Page} */
export function storyPage(overview, bot, draw) {
  const { ref } = address().params
  return ref ? [heading('Event', ref), oneStory(overview, draw, { bot, ref })] : empty('The URL specifies no event.')
}
