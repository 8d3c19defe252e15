// The parts of a sharded worker: where each runs, with which release, and how it is doing.
import { ask, h } from './dom.js'
import { act } from './act.js'
import { may, path } from './api.js'
import { replaced } from './outcomes.js'
import { number } from './text.js'

/**
 * @typedef {import('./types.js').Worker} Worker
 * @typedef {import('./types.js').Part} Part
 */

/**
 * @param {Worker} worker
 * @param {Part} part
 */
function restartButton(worker, { name }) {
  const onclick = async () => {
    if (await ask(`Restart part ${name}?`, 'The other parts serve on.', 'Restart')) {
      const watch = replaced(worker, `Part ${name} has restarted`, name)
      await act('POST', path`/worker/restart?bot=${worker.bot}`, { part: name }, `Part ${name} restarts …`, watch)
    }
  }
  return h('button', { 'data-action': 'restart-part', 'aria-label': `Restart part ${name}`, onclick }, 'Restart')
}

/** @param {Worker} worker */
export function workerParts(worker) {
  const { state, parts, not_spread: notSpread } = worker
  if (!parts) return null
  const mayRestart = state !== 'stopped' && (may('operator') || may('deploy'))
  const headings = ['Part', 'State', 'Where', 'Release', 'Crashes', 'Unfinished']
  const row = (/** @type {Part} */ part) => h('tr', { key: part.name, 'data-part': part.name },
    h('td', {}, part.name),
    h('td', { class: part.state === 'down' && 'bad' }, part.canary ? `${part.state} (canary)` : part.state),
    h('td', {}, part.where || '–'),
    h('td', {}, part.release ? number(part.release) : '–'),
    h('td', {}, number(part.crashes)),
    h('td', {}, number(part.unfinished)),
    mayRestart && h('td', {}, restartButton(worker, part)))
  return h('div', { key: 'parts', class: 'scroll' },
    notSpread && h('p', { class: 'facts' }, `All parts run on one node: ${notSpread}.`),
    h('table', {},
      h('thead', {}, h('tr', {}, headings.map((heading) => h('th', {}, heading)), mayRestart && h('td', {}))),
      h('tbody', {}, parts.map(row))))
}
