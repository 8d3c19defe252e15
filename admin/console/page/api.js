// Requests from the page to its node.

// Refused is an error response of the API.
export class Refused extends Error {
  constructor(status, e) {
    super(e?.message ?? `the node answers ${status}`)
    Object.assign(this, { status, code: e?.code, hint: e?.hint })
  }
}

export const session = { right: 'read', token: false, pass: '' }

const rights = ['read', 'operator', 'admin']
// may reports whether the user's token covers a right.
export const may = (right) => rights.indexOf(session.right) >= rights.indexOf(right)

// request returns the answer's object and its headers.
export async function request(method, path, body, patience = 50000) {
  const res = await fetch('/v1' + path, {
    method, body: body && JSON.stringify(body), signal: AbortSignal.timeout(patience), redirect: 'error',
  })
  const text = await res.text()
  let value
  try {
    value = JSON.parse(text)
  } catch {
    throw new Refused(res.status)
  }
  if (!res.ok) throw new Refused(res.status, value.error)
  return { value, headers: res.headers }
}

export const get = async (path, patience) => (await request('GET', path, null, patience)).value

export async function loadSession() {
  Object.assign(session, { pass: '' }, await get('/session', 4000))
}

// path is a template tag that escapes the values in a path.
export function path(strings, ...values) {
  return strings.reduce((all, s, i) => all + encodeURIComponent(values[i - 1]) + s)
}
