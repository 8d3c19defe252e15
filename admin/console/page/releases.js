// The releases of a worker's code, and the way back to an earlier one.
import { ask, h } from './dom.js'
import { act } from './act.js'
import { path, refresh, session } from './api.js'
import { command } from './hints.js'
import { ofWorker } from './outcomes.js'
import { empty, joined, loaded, time } from './parts.js'
import { reader } from './read.js'
import { release } from './text.js'
/** @import { Reader } from './read.js' */
/** @import { Overview, Worker } from './types.js' */

/**
 * @typedef {{ number: number, state: string, why?: string, commit: string, by: string, created_ms: number }} Release
 * @typedef {{ revision: number, current: number, releases: Release[] }} ReleaseList
 */

/** @type {Reader<ReleaseList>} */
const read = reader(2)

const failures = ['refused', 'install_failed', 'migration_failed', 'start_failed', 'crashed', 'canary_failed']

/**
 * @param {ReleaseList} list
 * @param {Release} to
 */
const action = (list, to) => (to.number < list.current ? 'Roll back' : 'Deploy again')

/**
 * rollBack is refused if somebody else has deployed since the list was read.
 * @param {Worker} worker
 * @param {ReleaseList} list
 * @param {Release} to
 */
async function rollBack(worker, list, to) {
  const name = release(to.number, to.commit)
  const detail = 'The bot restarts at once with that code. Its files stay as they are.'
  if (!await ask(`Go back to ${name}?`, detail, action(list, to))) return
  const body = { release: to.number, revision: list.revision }
  const runsIt = (/** @type {Worker} */ now) => now.release?.number === to.number && now.state === 'active'
  const watch = ofWorker(worker, (now) => runsIt(now) && !now.restart, `The bot runs ${name}`)
  await act('POST', path`/releases/rollback?bot=${worker.bot}`, body, `Going back to ${name} …`, watch)
  refresh()
}

/** @param {Release} r */
const hasServed = (r) => r.state === 'replaced'

/**
 * @param {Worker} worker
 * @param {ReleaseList} list
 * @param {Release} r
 */
function item(worker, list, r) {
  const failed = failures.includes(r.state)
  const isCurrent = r.number === list.current
  return h('li', { key: r.number, class: 'head', 'data-release': r.number, 'data-state': r.state },
    h('b', {}, `Release ${r.number}`),
    h('span', { class: failed ? 'bad' : isCurrent && 'current' }, r.state.replace('_', ' ')),
    h('span', { class: 'facts' }, joined([r.commit && h('code', {}, r.commit), time(r.created_ms), `by ${r.by}`])),
    session.mayRollBack && hasServed(r) &&
      h('button', { onclick: () => rollBack(worker, list, r) }, action(list, r)),
    r.why && h('small', {}, r.why))
}

/**
 * @param {Worker} worker
 * @param {ReleaseList} list
 */
function listed(worker, list) {
  if (list.releases.length === 0) return empty('None yet. ', command('botnode deploy'), ' makes one.')
  return [
    h('ul', { class: 'releases' }, list.releases.toReversed().map((r) => item(worker, list, r))),
    !session.mayRollBack && list.releases.some(hasServed) &&
      h('p', { class: 'facts' }, 'To roll back here, log in with a token that has the right deploy.'),
  ]
}

/**
 * @param {Overview} overview
 * @param {Worker} worker
 * @param {() => void} draw
 */
export const releases = (overview, worker, draw) =>
  loaded(read(overview, draw, '/releases', { bot: worker.bot }), (list) => listed(worker, list))
