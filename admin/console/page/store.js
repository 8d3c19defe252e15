// The keys of the bot's store.
import { h } from './dom.js'
import { path, request } from './api.js'
import { command } from './now.js'
import { bytes, full, plural } from './text.js'

const page = 100
const found = { bot: null, prefix: '', list: [], next: '', busy: false, error: '' }
let timer

async function load(bot, prefix, cursor = '') {
  Object.assign(found, { bot, prefix, busy: true })
  try {
    const { value, headers } = await request('GET', path`/kv?timers=false&limit=${page}&prefix=${prefix}&cursor=${cursor}&bot=${bot}`)
    if (found.prefix !== prefix || found.bot !== bot) return // a newer search is under way
    Object.assign(found, { list: cursor ? found.list.concat(value) : value, next: headers.get('Botnode-Cursor') ?? '', error: '' })
  } catch (e) {
    found.error = e.message
  }
  found.busy = false
  redraw()
}

let redraw = () => {}

// text returns a value in its most readable form.
function text(item) {
  if (!item.base64) return JSON.stringify(item.value, null, 2)
  const raw = Uint8Array.from(atob(item.value), (c) => c.charCodeAt(0))
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(raw)
  } catch {
    return item.value
  }
}

function entry(item) {
  const value = text(item)
  const line = value.replace(/\s+/g, ' ')
  return h('li', { key: item.key },
    h('details', {},
      h('summary', {}, h('b', {}, item.key), h('span', {}, line.length > 120 ? line.slice(0, 120) + '…' : line)),
      h('pre', {}, value.length > 20000 ? value.slice(0, 20000) + '…' : value),
      h('p', { class: 'empty' }, [`${bytes(new Blob([value]).size)}`, `version ${item.version}`, item.base64 && value === item.value && 'in base64',
        item.expires_ms > 0 && `until ${full(item.expires_ms)}`].filter(Boolean).join(' · '))))
}

export function store(v, bot, draw) {
  redraw = draw
  if (!bot) return h('p', { class: 'empty' }, 'No bot runs here yet. The first view says what the cluster waits for.')
  if (found.bot !== bot) load(bot, found.prefix)
  const waiting = v.status.bots.find((b) => b.name === bot)?.timers?.waiting
  const oninput = (e) => {
    clearTimeout(timer)
    timer = setTimeout(() => load(bot, e.target.value), 150)
  }
  return h('section', { key: 'store' },
    h('h2', {}, 'Store'),
    h('input', { type: 'search', placeholder: 'Keys that begin with …', 'aria-label': 'Keys that begin with', oninput, autocomplete: 'off', spellcheck: 'false' }),
    found.error && h('p', { class: 'bad' }, found.error),
    h('ul', { class: 'keys' }, found.list.map(entry)),
    found.list.length === 0 && !found.busy && (found.prefix
      ? h('p', { class: 'empty' }, 'No key begins so.')
      : h('p', { class: 'empty' }, 'No keys yet. Handlers write them, and so does ', command('botnode kv put greeting hello'))),
    waiting > 0 && h('p', { class: 'empty' }, `${plural(waiting, 'timer')}: in the view `, h('a', { href: '#bot' }, 'Bot')),
    found.next && h('button', { onclick: () => load(bot, found.prefix, found.next) }, 'More'))
}
