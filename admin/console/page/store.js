// @ts-nocheck: older than the checks of tools/lint-js
// The keys of the bot's store.
import { h } from './dom.js'
import { items, path, polled, refresh } from './api.js'
import { command } from './hints.js'
import { href } from './route.js'
import { bytes, full, plural } from './text.js'

const page = 100
const search = { prefix: '', pages: 1 }
let timer

// found reads all pages that the user has opened.
const found = polled(async (bot, prefix) => {
  const all = { list: [], next: '' }
  for (let n = 0; n < search.pages && (n === 0 || all.next); n++) {
    const { list, next } = await items(path`/kv?timers=false&limit=${page}&prefix=${prefix}&cursor=${all.next}&bot=${bot}`)
    all.list.push(...list)
    all.next = next
  }
  return all
})

// stored returns a value's bytes as text, or in base64 if they are no text, and their number.
function stored(item) {
  const encoded = item.base64 ? item.value : item.value_base64
  if (encoded == null) return { text: item.source, size: new Blob([item.source]).size }
  const raw = Uint8Array.from(atob(encoded), (c) => c.charCodeAt(0))
  try {
    return { text: new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(raw), size: raw.length }
  } catch {
    return { text: encoded, size: raw.length, binary: true }
  }
}

const cut = (text, most) => (text.length > most ? text.slice(0, most) + '…' : text)

function entry(item) {
  const { text, size, binary } = stored(item)
  return h('li', { key: JSON.stringify([item.key, item.key_base64]) },
    h('details', {},
      h('summary', {}, h('b', {}, item.key.replaceAll('\n', '\\n')), h('span', {}, cut(text, 120))),
      h('pre', {}, cut(text, 20000)),
      h('p', { class: 'empty' }, [bytes(size), `version ${item.version}`, binary && 'in base64',
        item.expires_ms > 0 && `until ${full(item.expires_ms)}`].filter(Boolean).join(' · '))))
}

export function store(v, bot, draw) {
  const keys = found(v, draw, bot, search.prefix)
  const waiting = v.status.bots.find((b) => b.name === bot)?.timers?.waiting
  const oninput = (e) => {
    clearTimeout(timer)
    timer = setTimeout(() => {
      Object.assign(search, { prefix: e.target.value, pages: 1 })
      draw()
    }, 150)
  }
  const more = () => {
    search.pages++
    refresh()
    draw()
  }
  return h('section', { key: 'store' },
    h('h2', {}, 'Store'),
    h('input', {
      name: 'prefix', type: 'search', value: search.prefix, oninput,
      placeholder: 'Keys that begin with …', 'aria-label': 'Keys that begin with', autocomplete: 'off', spellcheck: 'false',
    }),
    keys.error && h('p', { key: 'error', class: 'bad' }, keys.error),
    h('ul', { key: 'keys', class: 'keys' }, keys.value?.list.map(entry)),
    keys.value?.list.length === 0 && (search.prefix
      ? h('p', { class: 'empty' }, 'No key has this prefix.')
      : h('p', { class: 'empty' }, 'No keys yet. Handlers write them, and so does ', command('botnode kv put greeting hello'))),
    waiting > 0 && h('p', { class: 'empty' }, `${plural(waiting, 'timer')}: see the tab `, h('a', { href: href('bot') }, 'Bot')),
    keys.value?.next && h('button', { key: 'more', onclick: more }, 'More'))
}
