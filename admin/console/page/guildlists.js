// The channels, roles and members of a guild, as the cache has them.
import { h } from './dom.js'
import { path } from './api.js'
import { channelLink, empty, loaded, pager, userLink } from './parts.js'
import { reader } from './read.js'
import { address, choice, chosen } from './route.js'
/** @import { Reader } from './read.js' */
/** @import { Overview } from './types.js' */

/** @typedef {{ id?: string, name?: string, nick?: string, user?: { id: string, username: string } }} Item */

/** @type {Reader<Item[]>} */
const read = reader(30)

const lists = { channels: 'Channels', roles: 'Roles', members: 'Members' }
const pageSize = 50

/**
 * @param {string} list
 * @param {Item} item
 */
function entry(list, { id = '', name, nick, user }) {
  const named = list === 'channels' ? channelLink(id, name) : h('bdi', {}, name)
  return h('li', { key: user?.id ?? id },
    user ? userLink(user.id, nick || user.username) : named, ' ', h('code', { class: 'facts' }, user?.id ?? id))
}

/**
 * @param {Overview} overview
 * @param {() => void} draw
 * @param {{ bot: string, guild: string }} of
 */
export function guildLists(overview, draw, { bot, guild }) {
  const list = chosen('list', lists)
  const from = `${list}_from` // each list has a cursor of its own
  const cursor = address().params[from]
  const answer = read(overview, draw, path`/cache/guilds/${guild}/${list}`, { bot, limit: pageSize, cursor })
  return h('div', { key: 'lists', 'data-list': list },
    h('div', { class: 'heading' }, h('h2', {}, 'In the cache'), choice('List', 'list', lists)),
    loaded(answer, (items) => (items.length === 0 ? empty('None.')
      : [h('ul', { class: 'cached' }, items.map((item) => entry(list, item))), pager(from, answer.next)])))
}
