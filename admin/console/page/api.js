// @ts-nocheck: older than the checks of tools/lint-js
// Requests from the page to its node.

// Refused is an error response of the API.
export class Refused extends Error {
  constructor(status, e) {
    super(e ? e.message + (e.hint ? `: ${e.hint}` : '') : `the node responded with HTTP ${status}`)
    Object.assign(this, { status, code: e?.code })
  }
}

export const session = { right: 'read', token: false, pass: '', mayRollBack: false }

// covered has the rights that a token with each right has.
const covered = {
  read: ['read'], deploy: ['read', 'deploy'], operator: ['read', 'operator'], admin: ['read', 'operator', 'admin'],
}
// may reports whether the user's token covers a right.
export const may = (right) => covered[session.right]?.includes(right) ?? false

// request returns the answer's object, its text and its headers.
export async function request(method, path, body, patience = 50000) {
  const res = await fetch('/v1' + path, {
    method, body: body && JSON.stringify(body), signal: AbortSignal.timeout(patience), redirect: 'error',
  }).catch((cause) => {
    throw new Error('The node doesn\'t respond', { cause })
  })
  const text = await res.text()
  let value
  try {
    value = JSON.parse(text)
  } catch {
    throw new Refused(res.status)
  }
  if (!res.ok) throw new Refused(res.status, value.error)
  return { value, text, headers: res.headers }
}

export const get = async (path, patience) => (await request('GET', path, null, patience)).value

// items reads a page of keys or timers. Each has the JSON text of its value as `source`: parsing
// would round numbers above 2^53, such as Discord's ids, and reorder fields.
export async function items(path) {
  const { value: list, text, headers } = await request('GET', path)
  let [depth, index, name, begin] = [0, 0, '', -1]
  for (const { 0: token, index: at } of text.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}:,]/g)) {
    if (depth === 2) { // directly in an object of the list
      if (begin >= 0 && (token === ',' || token === '}')) {
        list[index].source = text.slice(begin, at)
        begin = -1
      }
      if (token === ':' && name === '"value"') begin = at + 1
      if (token === '}') index++
      name = token
    }
    if (token === '[' || token === '{') depth++
    if (token === ']' || token === '}') depth--
  }
  return { list, next: headers.get('Botnode-Cursor') ?? '' }
}

let changes = 0
// refresh has each polled list read again when it is next drawn.
export const refresh = () => void changes++

// polled keeps a list that is not in the overview current. The returned function takes the overview and
// the arguments of read. It calls read once in every(overview) overviews, and returns the last result for these
// arguments: { value, error, status }, all undefined before the first.
export function polled(read, every = (overview) => 1) {
  let last = {}
  return (overview, draw, ...args) => {
    const id = JSON.stringify(args)
    // After a poll in which the list wasn't shown, its last result is too old.
    if (last.id !== id || overview.number - last.shown > 1) last = { id }
    const mine = last
    mine.shown = overview.number
    const passing = mine.error && !(mine.status < 500) // the same request may succeed soon
    const due = overview.number - mine.asked >= Math.min(every(overview), passing ? 2 : Infinity)
    if (!mine.busy && (due || mine.changes !== changes)) {
      Object.assign(mine, { busy: true, changes })
      read(...args)
        .then((value) => Object.assign(mine, { value, error: undefined, status: undefined }))
        .catch((e) => Object.assign(mine, { error: e.message, status: e.status }))
        .then(() => {
          mine.asked = mine.shown // or a slow answer would be followed by the next request at once
          mine.busy = false
          draw()
        })
    }
    return mine
  }
}

export async function loadSession() {
  const { value, headers } = await request('GET', '/session', null, 4000)
  // The header is from `botnode console`, which has its owner's deploy token for rollbacks.
  const mayRollBack = value.right === 'deploy' || headers.has('Botnode-May-Roll-Back')
  Object.assign(session, { pass: '', mayRollBack }, value)
}

// path is a template tag that escapes the values in a path.
export function path(strings, ...values) {
  return strings.reduce((all, s, i) => all + encodeURIComponent(values[i - 1]) + s)
}
