// @ts-nocheck: older than the checks of tools/lint-js
// The page polls its node every second and draws the result.
import { h, say, show } from './dom.js'
import { tellOutcome } from './act.js'
import { advancedSwitch } from './advanced.js'
import { get, loadSession, request, session } from './api.js'
import { bot } from './bot.js'
import { commandPage } from './command.js'
import { errorsPage } from './errors.js'
import { guildPage } from './guild.js'
import { showHeader } from './header.js'
import { groupPage, letterPage } from './letter.js'
import { command } from './hints.js'
import { now } from './now.js'
import { outputPage } from './output.js'
import { came, peers, find, go } from './next.js'
import { empty } from './parts.js'
import { address } from './route.js'
import { searchPage, storyPage } from './search.js'
import { store } from './store.js'
import { clock } from './text.js'

const every = 1000
const everyHidden = 30000 // a hidden tab shows only the health in its title
// pages has each page's function, and the header's tab that it belongs to.
const pages = {
  now: [now, 'now'],
  output: [outputPage, 'output'],
  bot: [bot, 'bot'], command: [commandPage, 'bot'],
  search: [searchPage, 'search'], story: [storyPage, 'search'], guild: [guildPage, 'search'],
  errors: [errorsPage, 'errors'], letters: [groupPage, 'errors'], letter: [letterPage, 'errors'],
  store: [store, 'store'],
}
const main = document.getElementById('main')

let seen = null // the newest overview
let polls = 0 // numbers the overviews that are drawn
let lost = null // when the node stopped responding, and whether another was searched for
let from = '' // the node whose console redirected here
let wasSlow = false // the last poll has got no answer in time
let timer

const view = () => (Object.hasOwn(pages, address().page) ? address().page : 'now')
const selected = () => {
  const name = address().params.bot
  return seen?.status.bots.find((b) => !name || b.name === name)
}

const header = () => showHeader({
  status: seen?.status, bot: selected(), errors: seen?.errors, lost: !!lost, tab: pages[view()][1], logout,
})

function content() {
  const name = selected()?.name
  if (name || view() === 'now') return pages[view()][0](seen, name, draw)
  const asked = address().params.bot
  return empty(asked ? `This cluster has no bot "${asked}".` : 'No bot runs here yet. The Now tab shows what the cluster is waiting for.')
}

function draw() {
  header()
  if (!seen || document.hidden) return
  const back = seen.status.nodes.some((n) => n.id === from && n.alive)
  show(main,
    lost && silence(),
    from && !back && h('p', { key: 'from', class: 'note', 'data-from': from }, h('b', {}, from), ' stopped responding. You are now on ', h('b', {}, seen.status.id), '. ',
      h('button', { onclick: () => ((from = ''), draw()) }, 'OK')),
    h('div', { key: view(), class: `view ${lost ? 'old' : ''}` }, content()),
    selected()?.worker && advancedSwitch(draw))
  performance.getEntriesByName('shown').length || requestAnimationFrame(() => performance.mark('shown'))
}

// navigated draws the new address. Another page begins at its top.
function navigated(e) {
  draw()
  if (e.oldURL.split('?')[0] !== e.newURL.split('?')[0]) scrollTo(0, 0)
}

// silence says where to look while no node answers.
function silence() {
  const list = peers(seen.status)
  const alone = seen.status.nodes.length > 1 ? 'The other nodes serve their consoles only on their own machines.' : 'It is the only node.'
  return h('section', { key: 'lost', class: 'problems down', 'data-lost': true },
    h('h2', {}, `${seen.status.id} has been unreachable since ${clock(lost.at)}`),
    !lost.searched ? h('p', {}, 'Looking for another node …')
      : list.length === 0 ? h('p', {}, `${alone} This is the last known state. Restart the node, and this page will reconnect.`)
        : [h('p', {}, 'This browser can\'t reach the other nodes either. This is the last known state. Try them yourself:'),
          h('ul', {}, list.map((d) => h('li', { key: d.id }, h('a', { href: d.url }, d.id), ' ', command(`botnode status --http ${d.url}`))))])
}

// search looks for another node, and goes there.
async function search() {
  lost = { at: Date.now(), searched: false }
  draw()
  const peer = await find(peers(seen.status))
  if (!lost) return // it has answered meanwhile
  if (peer) {
    go(peer, seen.status.id)
    return
  }
  lost.searched = true
  draw()
}

const overview = () => get('/overview', 4000)

async function poll(answer) {
  clearTimeout(timer)
  try {
    seen = { ...await (answer ?? overview()), number: document.hidden ? polls : ++polls }
    lost = null
    wasSlow = false
    tellOutcome(seen.status)
    draw()
  } catch (e) {
    if (e.status === 401 || e.status === 403) return login(e)
    if (e.status) say(e.message, true)
    else if (seen && !wasSlow && (e.cause ?? e).name === 'TimeoutError') wasSlow = true
    else if (seen && !lost) await search()
    else if (!seen) show(main, h('p', { class: 'empty' }, 'The node isn\'t responding. Retrying …'))
  }
  clearTimeout(timer) // of a poll that a change of visibility began meanwhile
  timer = setTimeout(poll, document.hidden ? everyHidden : every, null)
}

function login(why) {
  seen = null
  session.token = false
  header()
  const onsubmit = async (e) => {
    e.preventDefault()
    try {
      await request('POST', '/session', { token: e.target.token.value.trim() })
      begin()
    } catch (err) {
      say(err.message, true)
    }
  }
  show(main, h('form', { key: 'login', class: 'login', onsubmit },
    h('h2', {}, 'Log in'),
    h('p', {}, 'This cluster requires an admin token. ', why.code === 'forbidden' && why.message),
    h('input', { name: 'token', type: 'password', autocomplete: 'current-password', 'aria-label': 'Admin token', placeholder: 'Admin token', required: true, autofocus: true }),
    h('button', { class: 'main' }, 'Log in'),
    h('p', { class: 'empty' }, 'Anyone with the admin right can create a token:'), command('botnode admin-token create NAME --right read')))
  main.querySelector('input').focus()
}

async function logout() {
  await request('DELETE', '/session').catch((e) => say(e.message, true))
  begin()
}

// begin loads the user's session and starts polling.
async function begin() {
  clearTimeout(timer)
  // Request both at once, as the document preloads them. This also consumes responses preloaded before a login.
  const first = overview()
  first.catch(() => {}) // poll handles the error, unless a login is required
  try {
    await loadSession()
  } catch (e) {
    if (e.status === 401) return login(e)
  }
  poll(first)
}

const said = came()
from = said.from ?? ''
addEventListener('hashchange', navigated)
document.addEventListener('visibilitychange', () => document.hidden || poll())
// The pass to another node expires after two minutes.
setInterval(() => session.token && !lost && loadSession().catch(() => {}), 60000)
if (said.pass) {
  // The document's preloads were rejected for lack of a login; consume them here.
  await Promise.allSettled([request('POST', '/session', { pass: said.pass }), get('/session'), overview()])
}
begin()
