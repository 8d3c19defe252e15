// What the page shows is in its address, as in #guild?id=1&bot=music, so that it can be shared and reloaded.
import { h } from './dom.js'

/** @typedef {Record<string, string | number | false | null | undefined>} Params Those without a value are left out. */

/** @typedef {{ page: string, params: Record<string, string> }} Address */

/** @returns {Address} */
export function address() {
  const [, page, query] = /^#?([^?]*)\??(.*)$/s.exec(location.hash) ?? []
  return { page, params: Object.fromEntries(new URLSearchParams(query)) }
}

/**
 * query writes parameters as the query of a URL, with its question mark.
 * @param {Params} params
 */
export function query(params) {
  const given = Object.entries(params).filter(([, value]) => value || value === 0)
  const text = new URLSearchParams(given.map(([name, value]) => [name, String(value)])).toString()
  return text && `?${text}`
}

/**
 * href returns the address of a page. It keeps the selected bot.
 * @param {string} page
 * @param {Params} [params]
 */
export const href = (page, params) => `#${page}${query({ bot: address().params.bot, ...params })}`

/**
 * here returns the current address with some parameters changed.
 * @param {Params} changes
 */
export function here(changes) {
  const { page, params } = address()
  return href(page, { ...params, ...changes })
}

/**
 * choice is a row of links that set a parameter of the address. The first option is the default.
 * @param {string} label
 * @param {string} param
 * @param {Record<string, string>} options each value with its text
 */
export function choice(label, param, options) {
  const current = chosen(param, options)
  return h('span', { class: 'choice', role: 'group', 'aria-label': label },
    Object.entries(options).map(([value, text]) =>
      h('a', { href: here({ [param]: value }), 'aria-current': value === current && 'true' }, text)))
}

/**
 * chosen returns the value that the address has for a choice.
 * @param {string} param
 * @param {Record<string, string>} options
 */
export function chosen(param, options) {
  const value = address().params[param]
  return Object.hasOwn(options, value) ? value : Object.keys(options)[0]
}
