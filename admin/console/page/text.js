// @ts-nocheck: older than the checks of tools/lint-js
// Numbers and times for people.

export const number = (n) => Math.round(n).toLocaleString('en')

export const plural = (n, word) => `${number(n)} ${word}${n === 1 ? '' : 's'}`

export function rate(n) {
  return n >= 10 ? number(n) : n.toFixed(1).replace('.0', '')
}

export function ms(n) {
  if (n >= 60000) return `${(n / 60000).toFixed(1)} min`
  if (n >= 1000) return `${(n / 1000).toFixed(n >= 10000 ? 0 : 1)} s`
  return `${n >= 10 ? Math.round(n) : +n.toPrecision(2)} ms`
}

export function bytes(n) {
  const units = ['B', 'KiB', 'MiB', 'GiB']
  let i = 0
  for (; n >= 1024 && i < 3; i++) n /= 1024
  return `${n >= 10 || i === 0 ? Math.round(n) : n.toFixed(1)} ${units[i]}`
}

// since writes a length of time in its two largest units: 47 hours are "1 d 23 h".
export function since(seconds) {
  const parts = [[seconds / 86400, 'd'], [seconds / 3600 % 24, 'h'], [seconds / 60 % 60, 'min'], [seconds % 60, 's']]
    .map(([n, unit]) => [Math.floor(n), unit])
  const first = parts.findIndex(([n]) => n > 0)
  return first < 0 ? '0 s' : parts.slice(first, first + 2).filter(([n]) => n > 0).map((part) => part.join(' ')).join(' ')
}

const clockForm = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' })
const dayForm = new Intl.DateTimeFormat('en-GB', { weekday: 'long', day: 'numeric', month: 'long' })
const fullForm = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeStyle: 'long' })
export const clock = (at) => clockForm.format(at)
export const day = (at) => dayForm.format(at)
export const full = (at) => fullForm.format(at)

// ranges writes 0, 1, 2, 5 as "0–2, 5".
export function ranges(list) {
  const out = []
  for (const n of [...list].sort((a, b) => a - b)) {
    const last = out.at(-1)
    if (last && last[1] === n - 1) last[1] = n
    else out.push([n, n])
  }
  return out.map(([a, b]) => (a === b ? a : b === a + 1 ? `${a}, ${b}` : `${a}–${b}`)).join(', ')
}

export const shards = (list) => (list.length === 1 ? 'shard ' : 'shards ') + (list.length > 40 ? `(${list.length})` : ranges(list))

export const release = (n, commit) => `release ${n}${commit ? ` (commit ${commit})` : ''}`
