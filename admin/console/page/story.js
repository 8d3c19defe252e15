// The stories of events: the verdict first, then each step with its time.
import { h } from './dom.js'
import { refresh } from './api.js'
import { ofWorker } from './letters.js'
import { hint } from './hints.js'
import { commandLink, empty, joined, link, loaded, origin, time } from './parts.js'
import { reader } from './read.js'
import { address, choice, chosen, here } from './route.js'
import { ms, since } from './text.js'
/** @import { Reader } from './read.js' */
/** @import { Params } from './route.js' */
/** @import { Names, Origin, Overview } from './types.js' */

/**
 * @typedef {object} Verdict
 * @property {string} cause
 * @property {string} message
 * @property {'ok' | 'info' | 'error'} level
 * @property {string} [hint]
 * @property {boolean} [possible]
 *
 * @typedef {object} Step
 * @property {string} kind
 * @property {number} at_ms
 * @property {string} message
 * @property {boolean} [failed]
 * @property {string} [handler]
 * @property {number} [took_ms]
 * @property {number} [waited_ms]
 *
 * @typedef {object} StoryFields
 * @property {string} [ref]
 * @property {number} [pos]
 * @property {string} type
 * @property {number} at_ms
 * @property {string} [name]
 * @property {string} [text]
 * @property {string} [message_id]
 * @property {Step[]} steps
 * @property {Story[]} [followed]
 * @property {Verdict} verdict
 * @typedef {StoryFields & Origin} Story
 *
 * @typedef {object} Why
 * @property {Verdict} verdict
 * @property {Story[]} stories
 * @property {boolean} [more]
 * @property {Verdict[]} findings
 * @property {string[]} missing
 * @property {Names} names
 */

/**
 * A search asks all nodes, and a list that changed by itself couldn't be read, so it is repeated only on request.
 * @type {Reader<Why>}
 */
const read = reader(Infinity)

const filters = { all: 'All', failed: 'Failed' }
const fewStories = 20
const mostStories = 200

/** @type {Record<string, string>} */
const stepNames = {
  arrived: 'Arrival', skipped: 'Skipped', run: 'Run', request: 'Request', committed: 'Commit', timer: 'Timer',
  pending: 'Pending', dead_letter: 'Dead letter', caught: 'Caught', printed: 'Printed',
}

/** @param {string} text */
const capital = (text) => text.replace(/^[a-z]+(?= )/, (word) => word[0].toUpperCase() + word.slice(1))

/** @param {Verdict} v */
const verdict = (v) => h('div', { class: `verdict ${v.level}`, 'data-cause': v.cause },
  h('p', {}, v.possible ? `Possibly: ${v.message}` : capital(v.message)),
  v.hint && h('p', { class: 'hint' }, hint(v.hint)))

/** @param {number} after milliseconds since the event */
const offset = (after) => `+${after >= 60000 ? since(after / 1000) : ms(Math.max(after, 0))}`

/**
 * bar places a run or a request in the time of its story. The grey part of a request waited for a rate limit.
 * @param {Step} step
 * @param {number} begin
 * @param {number} length
 */
function bar({ kind, at_ms: at, took_ms: took = 0, waited_ms: waited = 0 }, begin, length) {
  const percent = (/** @type {number} */ part) => (100 * part) / length
  const x = Math.min(Math.max(percent(at - begin), 0), 99)
  return h('svg', { viewBox: '0 0 100 1', preserveAspectRatio: 'none', 'aria-hidden': true },
    h('rect', { x, width: Math.max(percent(took), 1), height: 1 }),
    kind === 'request' && waited > 0 && h('rect', { class: 'waited', x, width: percent(waited), height: 1 }))
}

/**
 * label names a step, and links to its dead letter or handler. A command's page is linked from the story's name.
 * @param {Step} step
 * @param {Story} s
 */
function label({ kind, handler }, s) {
  const name = stepNames[kind] ?? kind
  if (kind === 'dead_letter' && s.pos) return link('letter', { pos: s.pos }, name)
  const hasPage = kind === 'run' && handler && !ofWorker(handler) && s.type !== 'INTERACTION_CREATE'
  return hasPage ? link('command', { name: handler }, name) : name
}

/** @param {Story} s */
function steps(s) {
  const length = Math.max(1, ...s.steps.map((step) => (step.took_ms ? step.at_ms + step.took_ms - s.at_ms : 0)))
  return h('ol', { class: 'steps' }, s.steps.map((step) =>
    h('li', { class: step.failed && 'failed', 'data-step': step.kind },
      h('span', { class: 'offset' }, offset(step.at_ms - s.at_ms)),
      h('b', {}, label(step, s)),
      h('span', { class: 'what' }, step.message),
      step.took_ms ? bar(step, s.at_ms, length) : null)))
}

/** @param {Story} s */
function messageLink({ guild_id: guild = '@me', channel_id: channel, message_id: message }) {
  const href = `https://discord.com/channels/${guild}/${channel}/${message}`
  return channel && message && h('a', { href, target: '_blank', rel: 'noreferrer' }, 'Open in Discord')
}

/**
 * @param {Story} s
 * @param {Names} names
 * @param {boolean} open whether the steps are shown at first
 * @returns {Element}
 */
function story(s, names, open) {
  const when = s.ref ? link('story', { ref: s.ref }, time(s.at_ms)) : time(s.at_ms)
  const name = s.name && (s.type === 'INTERACTION_CREATE' ? commandLink(s.name) : h('bdi', {}, s.name))
  const followed = s.followed ?? []
  return h('li', { key: s.ref, 'data-story': s.ref ?? '' },
    verdict(s.verdict),
    h('p', { class: 'facts' }, joined([when, s.type, name, origin(s, names), messageLink(s)])),
    s.text && h('blockquote', {}, h('bdi', {}, s.text)),
    h('details', { open },
      h('summary', {}, 'Steps'),
      steps(s),
      followed.length > 0 && [
        h('h3', {}, 'What followed'),
        h('ol', { class: 'stories' }, followed.map((next) => story(next, names, false))),
      ]))
}

/**
 * answer shows the overall verdict where no story has it, the stories, and what else may explain a missing answer.
 * @param {Why} why
 */
function answer(why) {
  const findings = why.findings.filter((f) => f.message !== why.verdict.message)
  return [
    why.verdict.message !== why.stories[0]?.verdict.message && verdict(why.verdict),
    h('ol', { key: 'stories', class: 'stories' }, why.stories.map((s, i) => story(s, why.names, i === 0))),
    findings.length > 0 && [h('h3', {}, 'Why other events may be missing'), findings.map(verdict)],
    why.missing.map((text) => h('p', { class: 'missing' }, capital(text))),
  ]
}

/** @param {number} limit */
const older = (limit) => (limit < mostStories
  ? h('p', {}, h('a', { href: here({ limit: mostStories }) }, 'Show older events'))
  : empty(`These are the newest ${mostStories}. Search for a user or a channel to see fewer.`))

/** @param {() => void} draw */
function refreshButton(draw) {
  const onclick = () => {
    refresh()
    draw()
  }
  return h('button', { onclick, 'data-refresh': true }, 'Refresh')
}

/**
 * stories is the section with the newest stories that match a query of GET /v1/why.
 * @param {Overview} overview
 * @param {() => void} draw
 * @param {Params} params
 * @param {string} [none] is said if there is no story
 */
export function stories(overview, draw, params, none) {
  const failed = chosen('show', filters) === 'failed'
  const limit = address().params.limit ? mostStories : fewStories
  return h('section', { key: 'stories' },
    h('div', { class: 'heading' }, h('h2', {}, 'Events'), choice('Events', 'show', filters), refreshButton(draw)),
    loaded(read(overview, draw, '/why', { ...params, limit, failed: failed && 'true' }),
      (why) => [answer(why), why.more && older(limit), none && why.stories.length === 0 && empty(none)]))
}

/**
 * oneStory is the section with the story of one event.
 * @param {Overview} overview
 * @param {() => void} draw
 * @param {{ bot: string, ref: string }} params
 */
export const oneStory = (overview, draw, params) => h('section', { key: 'story' },
  h('div', { class: 'heading' }, h('h2', {}, 'Story'), refreshButton(draw)),
  loaded(read(overview, draw, '/why', params), answer))
