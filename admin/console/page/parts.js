// Elements that several pages use.
import { h, withCode } from './dom.js'
import { address, here, href } from './route.js'
import { clock, full } from './text.js'
/** @import { Loaded } from './read.js' */
/** @import { Params } from './route.js' */
/** @import { Content, Names, Origin } from './types.js' */

/** @param {...Content} text */
export const empty = (...text) => h('p', { class: 'empty' }, text)

/**
 * loaded shows an answer, its error, or that it is still to come. After an error the last answer stays.
 * @template T
 * @param {Loaded<T>} answer
 * @param {(value: T) => Content} show
 */
export function loaded({ value, error, status }, show) {
  if (status === 404) return empty(withCode(error ?? ''))
  return [
    error && h('p', { key: 'error', class: 'bad', role: 'alert' }, withCode(error)),
    value === undefined ? !error && empty('Loading …') : show(value),
  ]
}

/**
 * row is a name and a value in a `dl`.
 * @param {string} name
 * @param {Content} value
 * @param {boolean} [bad]
 */
export const row = (name, value, bad) => [h('dt', {}, name), h('dd', { class: bad && 'bad' }, value)]

/**
 * figure is a large value above its label.
 * @param {string} name
 * @param {Content} value
 * @param {string} label
 * @param {string} [title]
 */
export const figure = (name, value, label, title) =>
  h('div', { 'data-figure': name, title }, h('b', {}, value), h('span', {}, label))

const dateFormat = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short' })

/**
 * time shows the time of day, with the date unless it is today's.
 * @param {number} at
 */
export function time(at) {
  const today = new Date(at).toDateString() === new Date().toDateString()
  return h('time', { title: full(at) }, today ? clock(at) : `${dateFormat.format(at)}, ${clock(at)}`)
}

/**
 * link leads to a page. Its text may be a user's, in any direction of writing.
 * @param {string} page
 * @param {Params} params
 * @param {Content} text
 */
export const link = (page, params, text) => h('a', { href: href(page, params) }, h('bdi', {}, text))

/** @typedef {(id: string, name?: string) => Content} Linker The id is shown where the name is unknown. */

/** @type {Linker} */
export const guildLink = (id, name) => link('guild', { id }, name || `guild ${id}`)

/** Discord's name for every channel that the bot can't see. */
const hiddenName = '___hidden___'

/** @type {Linker} */
export const channelLink = (id, name) =>
  link('search', { channel: id }, name && name !== hiddenName ? `#${name}` : `channel ${id}`)

/** @type {Linker} */
export const userLink = (id, name) => link('search', { user: id }, name ? `@${name}` : `user ${id}`)

/** @param {string} name of a command or a handler */
export const commandLink = (name) => link('command', { name }, name)

/**
 * joined puts a dot between the parts that are given.
 * @param {Content[]} parts
 */
export const joined = (parts) => parts.filter(Boolean).map((part, i) => [i > 0 && ' · ', part])

/**
 * origin links to an event's user, channel and guild.
 * @param {Origin} event
 * @param {Names} names
 */
export const origin = ({ user_id: user, channel_id: channel, guild_id: guild }, names) => (user || channel || guild) &&
  joined([
    user && userLink(user, names[user]),
    channel && channelLink(channel, names[channel]),
    guild && guildLink(guild, names[guild]),
  ])

/**
 * heading begins a page.
 * @param {string} kind says what the page is about
 * @param {Content} name
 * @param {Content} [controls]
 */
export const heading = (kind, name, controls) =>
  h('div', { key: 'heading', class: 'heading' }, h('h1', {}, h('small', {}, kind), h('bdi', {}, name)), controls)

/**
 * pager links to the first and the next page of a list.
 * @param {string} param the parameter of the address that says where the page begins
 * @param {string | false | undefined} next its value for the next page, if there is one
 */
export function pager(param, next) {
  const later = address().params[param]
  return (later || next) && h('p', { class: 'pager' },
    later && h('a', { href: here({ [param]: null }) }, 'First page'),
    next && h('a', { href: here({ [param]: next }), rel: 'next' }, 'Next page'))
}
