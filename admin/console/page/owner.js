// What the owner of a worker asks first: is my bot up, where, with which release, since when, how much does it take,
// and what has failed.
import { ask, h } from './dom.js'
import { act } from './act.js'
import { may, path } from './api.js'
import { ofWorker, replaced } from './outcomes.js'
import { figure, time } from './parts.js'
import { href } from './route.js'
import { bytes, ms, number, plural, rate, release, since } from './text.js'
import { workerParts } from './workerparts.js'
/** @import { Bot, Content, Overview, Status, Worker } from './types.js' */

/** @type {Record<string, string>} */
const conditions = {
  waiting: 'is waiting for its first deploy', replacing: 'is restarting', starting: 'is starting', down: 'is down',
  stopped: 'is stopped',
}

/**
 * condition completes the sentence that begins with the bot's name. A bot is up only if users can reach it, which takes
 * more than a running process.
 * @param {Status} status
 * @param {Bot} bot
 * @param {Worker} worker
 * @returns {{ state: string, text: string }}
 */
function condition(status, bot, worker) {
  if (!status.leader || status.stale) return { state: 'down', text: 'is down, or out of this node\'s reach' }
  const places = [...new Set([worker, ...worker.parts ?? []].map(({ where }) => where))].sort().join(', ')
  if (worker.unserved && worker.state !== 'stopped' && worker.parts?.some((part) => part.where)) {
    return { state: worker.state, text: `is up, but for shards ${worker.unserved}` }
  }
  if (worker.state !== 'active') return { state: worker.state, text: conditions[worker.state] ?? `is ${worker.state}` }
  const { ready = 0, moving = 0 } = bot.shards_by_state
  if (ready + moving === 0) {
    return { state: 'down', text: `is running on ${places}, but not connected to Discord` }
  }
  return { state: 'up', text: `is up on ${places}` }
}

/**
 * missed says what becomes of the events that come while no process runs.
 * @param {Worker} worker
 */
function missed(worker) {
  if (worker.replays_all) return 'Events wait for it.'
  const reason = worker.no_replay ? 'because worker_replay is none' : 'as under pm2'
  return `Events that come while no process runs are skipped, ${reason}.`
}

const isStopped = (/** @type {Worker} */ worker) => worker.state === 'stopped' && !worker.stop?.ending

const questions = {
  restart: {
    label: 'Restart', begun: 'The bot restarts …', detail: 'A new process takes over at a quiet moment.',
    watch: (/** @type {Worker} */ before) => replaced(before, 'The bot has restarted'),
  },
  stop: {
    label: 'Stop', begun: 'The bot is stopping …',
    detail: 'It stays stopped until you resume it. A command gets a short notice, and never runs.',
    watch: (/** @type {Worker} */ before) => ofWorker(before, isStopped, 'The bot has stopped'),
  },
  resume: {
    label: 'Resume', begun: 'The bot is starting …', detail: 'It starts again.',
    watch: (/** @type {Worker} */ before) => replaced(before, 'The bot is up'),
  },
}

/**
 * @param {Worker} worker
 * @param {keyof typeof questions} action
 */
function button(worker, action) {
  const { bot } = worker
  const { label, begun, watch } = questions[action]
  const detail = `${questions[action].detail} ${missed(worker)}`
  const onclick = async () => {
    if (!await ask(`${label} the bot?`, detail, label)) return
    await act('POST', path`/worker/${action}?bot=${bot}`, {}, begun, watch(worker))
  }
  return h('button', { key: action, 'data-action': action, class: action === 'resume' && 'main', onclick }, label)
}

/** @param {Worker} worker */
function controls(worker) {
  const { state } = worker
  const allowed = may('operator') || may('deploy')
  if (!allowed || state === 'waiting') return null
  return h('p', { class: 'buttons' },
    state === 'stopped' ? button(worker, 'resume') : [button(worker, 'restart'), button(worker, 'stop')])
}

/**
 * usageOfActive adds up what the active processes take, and has the age of the oldest.
 * @param {Worker} worker
 */
function usageOfActive({ copies }) {
  const all = copies.flatMap((c) => (c.state === 'active' && c.usage ? [c.usage] : []))
  if (all.length === 0) return undefined
  return all.reduce((sum, usage) => ({
    uptime_s: Math.max(sum.uptime_s, usage.uptime_s),
    processes: sum.processes + usage.processes,
    memory_bytes: sum.memory_bytes + usage.memory_bytes,
    cpu_percent: sum.cpu_percent + usage.cpu_percent,
  }))
}

/**
 * @param {Worker} worker
 * @param {number} errors
 */
function figures(worker, errors) {
  const active = worker.copies.find((c) => c.state === 'active')
  const usage = usageOfActive(worker)
  const measured = usage && usage.processes > 0 && usage
  const running = active ? active.release : worker.release?.number
  const commit = active ? active.commit : worker.release?.commit
  const memory = measured && measured.processes > 1 ? `memory, ${measured.processes} processes` : 'memory'
  return h('div', { key: 'figures', class: 'figures' },
    figure('uptime', usage ? since(usage.uptime_s) : '–', 'since its start'),
    figure('release', running ? number(running) : '–', commit ? `release, ${commit.slice(0, 7)}` : 'release',
      running ? release(running, commit) : 'The bot has no release, and runs from the nodes\' own folders'),
    figure('memory', measured ? bytes(measured.memory_bytes) : '–', memory),
    figure('cpu', measured ? `${rate(measured.cpu_percent)} %` : '–', 'CPU', '100 % is one busy core'),
    figure('crashes', number(worker.crashes), worker.crashes === 1 ? 'crash' : 'crashes'),
    figure('errors', h('a', { href: href('errors'), class: errors > 0 && 'bad' }, number(errors)),
      errors === 1 ? 'error in 24 h' : 'errors in 24 h', 'Errors with the same cause count as one'))
}

/**
 * @param {Worker} worker
 * @returns {Content}
 */
function stopped(worker) {
  const { stop, unfinished } = worker
  if (!stop) return null
  const waiting = Math.max(unfinished - stop.notices, 0) // a command that got the notice never runs
  const undropped = worker.replays_all ? `Events wait for it: ${number(waiting)} so far.` : missed(worker)
  const events = stop.drops_events ? 'Events are dropped.' : undropped
  return h('p', { key: 'stop', 'data-stop': true },
    'Stopped at ', time(stop.since_ms), stop.by && ` by ${stop.by}`, '. ',
    stop.ending && 'Its last process is still ending. ',
    events,
    stop.lost > 0 && h('span', { class: 'bad' }, ` ${plural(stop.lost, 'event')} lost at the backlog's limit.`))
}

/**
 * @param {Worker} worker
 * @returns {Content}
 */
const news = ({ restart, why, why_is_loss: isLoss, recent_crashes: recentCrashes }) => [
  restart?.step === 'waiting' && h('p', { key: 'restart' },
    `A restart waits for a quiet moment, at most ${ms(restart.left_ms ?? 0)}: ${restart.for}`),
  restart?.step === 'migrating' && h('p', { key: 'migration' }, `The deploy's migration runs on ${restart.for}.`),
  restart?.step === 'exec' && h('p', { key: 'exec' }, `It waits for a command of botnode exec on ${restart.for}.`),
  restart?.parts && h('p', { key: 'rolling' }, `${restart.done ?? 0} of ${restart.parts} parts are done.`),
  why && h('p', { key: 'crash', class: recentCrashes > 0 ? 'facts bad' : 'facts' },
    `${isLoss ? 'Last lost process' : 'Last crash'}: ${why}`),
]

/** @param {Status} status */
const cluster = ({ nodes, leader }) => nodes.length > 1 && h('p', { key: 'cluster', class: 'facts leader' },
  `${nodes.filter((n) => n.alive).length} of ${nodes.length} nodes are up. `,
  leader ? `The leader is ${leader.id}.` : 'There is no leader.')

/**
 * @param {Overview} overview
 * @param {Bot} bot
 * @param {Worker} worker
 */
export function summary(overview, bot, worker) {
  const { state, text } = condition(overview.status, bot, worker)
  return h('section', { key: 'summary', class: 'summary spaced', 'data-bot': state },
    h('div', { key: 'heading', class: 'heading' },
      h('h1', {}, h('i', {}), h('bdi', {}, bot.user_name || bot.name), ` ${text}`), controls(worker)),
    stopped(worker),
    figures(worker, overview.errors?.[bot.name] ?? 0),
    cluster(overview.status),
    news(worker),
    workerParts(worker))
}
