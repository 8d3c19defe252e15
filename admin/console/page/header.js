// The bar above each page, and the tab's title: which cluster and bot this is, and how it is.
import { h, show } from './dom.js'
import { showsAdvanced } from './advanced.js'
import { refresh, session } from './api.js'
import { address, href } from './route.js'
import { number, plural } from './text.js'
/** @import { Bot, Status } from './types.js' */

const top = /** @type {HTMLElement} */ (document.getElementById('top'))
const tabs = { now: 'Now', output: 'Output', bot: 'Bot', search: 'Events', errors: 'Errors', store: 'Store' }

/** @type {Record<string, string>} */
const rights = {
  read: 'Your token has read-only access',
  operator: 'Your token can operate the cluster, but not manage its secrets',
  admin: 'Your token can do everything but deploy',
  deploy: 'Your token can roll back, restart and stop the bot, and has read-only access otherwise',
}

/**
 * @param {Status} status
 * @param {boolean} lost
 * @param {number} errors
 * @param {Bot} [bot]
 */
function health(status, lost, errors, bot) {
  if (lost) return `${status.id} is unreachable`
  if (status.health === 'down') return 'The cluster is down'
  if (status.health !== 'ok') return plural(status.problems.length, 'problem')
  if (bot?.worker?.state === 'stopped') return 'Stopped'
  return errors > 0 ? `Up, ${plural(errors, 'error')} in 24 h` : 'All is well'
}

/** @param {Status} status */
const clusterName = (status) => status.cluster_name || status.cluster_id.slice(0, 8) || 'no cluster'

/**
 * hue gives each cluster a colour of its own, from green over blue to pink: amber and red are for problems.
 * @param {Status} status
 */
const hue = (status) => 140 + [...clusterName(status)].reduce((sum, c) => (sum * 31 + c.charCodeAt(0)) % 211, 0)

/**
 * @param {Status} status
 * @param {Bot} [bot]
 */
function identity(status, bot) {
  const onchange = (/** @type {{ target: HTMLSelectElement }} */ e) => {
    const { page } = address()
    location.hash = href(Object.hasOwn(tabs, page) ? page : 'now', { bot: e.target.value })
  }
  const options = status.bots.map((b) => h('option', { value: b.name, selected: b === bot }, b.name))
  return h('span', { key: 'identity', class: 'identity' },
    h('span', { class: 'cluster', title: `Cluster ${status.cluster_id}` }, clusterName(status)),
    bot && h('b', { title: `Bot ${bot.name}` }, bot.user_name || bot.name),
    status.bots.length > 1 && h('select', { key: `bot ${bot?.name}`, 'aria-label': 'Bot', onchange }, options))
}

/**
 * @param {string} current
 * @param {Bot} [bot]
 */
function navigation(current, bot) {
  const letters = bot?.dead_letters ?? 0
  const hidden = [!bot?.worker && 'output', !showsAdvanced(bot) && current !== 'store' && 'store']
  const shown = Object.entries(tabs).filter(([page]) => !hidden.includes(page))
  return h('nav', { key: 'nav' }, shown.map(([page, name]) =>
    h('a', { href: href(page), 'aria-current': page === current && 'page' }, name,
      page === 'errors' && letters > 0 && h('sup', { title: plural(letters, 'dead letter') }, number(letters)))))
}

const searched = () => address().params.q ?? ''

function searchField() {
  const onsubmit = (/** @type {SubmitEvent & { target: HTMLFormElement }} */ e) => {
    e.preventDefault()
    refresh()
    location.hash = href('search', { q: e.target.q.value.trim() })
  }
  const label = 'Search by name, id, message link or error id'
  return h('form', { key: 'search', role: 'search', onsubmit },
    h('input', {
      name: 'q', type: 'search', value: searched(), placeholder: 'Search name, id or message link',
      'aria-label': label, title: `${label} (press /)`, autocomplete: 'off', spellcheck: 'false', maxlength: 200,
    }))
}

/**
 * @param {Status} status
 * @param {() => void} logout
 */
const account = (status, logout) => h('span', { key: 'via', class: 'via' },
  'via ', h('b', { 'data-via': status.id }, status.id),
  ' as ', h('b', { 'data-right': session.right, title: rights[session.right] }, session.right),
  session.token && h('button', { onclick: logout }, 'Log out'))

/**
 * @param {object} state
 * @param {Status} [state.status] undefined before a login
 * @param {Bot} [state.bot]
 * @param {Record<string, number>} [state.errors] the last day's groups of errors, by bot
 * @param {boolean} state.lost whether the node has stopped responding
 * @param {string} state.tab
 * @param {() => void} state.logout
 */
export function showHeader({ status, bot, errors, lost, tab, logout }) {
  const logo = h('a', { key: 'logo', class: 'logo', href: href('now') }, 'botnode')
  top.classList.toggle('known', Boolean(status))
  if (!status) {
    document.title = 'botnode'
    show(top, logo)
    return
  }
  const state = lost ? 'lost' : status.health
  const summary = health(status, lost, (bot && errors?.[bot.name]) ?? 0, bot)
  const title = [summary, bot?.user_name || bot?.name, clusterName(status)].filter(Boolean).join(' · ')
  document.title = `${state === 'ok' ? '✓' : '⚠'} ${title}`
  top.style.setProperty('--hue', String(hue(status)))
  show(top, logo, identity(status, bot),
    h('span', { key: 'health', class: `health ${state}`, 'data-health': state }, h('i', {}), summary),
    account(status, logout), navigation(tab, bot), searchField())
}

// The field shows the search of the address, also after the back button.
addEventListener('hashchange', () => {
  const field = top.querySelector('input')
  if (field) field.value = searched()
})

addEventListener('keydown', (e) => {
  if (e.key !== '/' || e.ctrlKey || e.metaKey || e.altKey || e.target instanceof HTMLInputElement) return
  e.preventDefault()
  top.querySelector('input')?.focus()
  top.querySelector('input')?.select()
})
