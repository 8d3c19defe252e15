// The page of a guild.
import { h } from './dom.js'
import { showsAdvanced } from './advanced.js'
import { path } from './api.js'
import { guildLists } from './guildlists.js'
import { letterGroups } from './letters.js'
import { channelLink, empty, heading, loaded, row } from './parts.js'
import { reader } from './read.js'
import { address } from './route.js'
import { stories } from './story.js'
import { number } from './text.js'
import { timer } from './timers.js'
/** @import { Reader } from './read.js' */
/** @import { Page, Status } from './types.js' */

/**
 * @typedef {object} Guild
 * @property {string} bot
 * @property {string} name
 * @property {number} members
 * @property {boolean} [unavailable]
 * @property {number} shard
 * @property {string[]} lacks
 * @property {{ id: string, name: string, lacks: string[] }[]} channels
 * @property {string} [unknown]
 * @property {object[]} timers
 * @property {number} timer_count
 * @property {boolean} [timers_partial]
 */

/** @type {Reader<Guild>} */
const read = reader(5)

const listedChannels = 8

/**
 * @param {Guild} guild
 * @param {Status} status
 */
function facts(guild, status) {
  const shard = status.shards.find((s) => s.bot === guild.bot && s.id === guild.shard)
  const state = shard && `, ${shard.state}${shard.owner && ` on ${shard.owner}`}`
  return h('dl', { class: 'facts-list' },
    guild.unavailable && row('State', 'unavailable at Discord', true),
    row('Members', number(guild.members)),
    row('Shard', [guild.shard, state], shard?.state !== 'ready'))
}

/** @param {Guild} guild */
function permissions({ lacks, channels, unknown }) {
  if (unknown) return empty(`Unknown: ${unknown}`)
  if (lacks.length + channels.length === 0) return empty('None. The bot can reply in every channel.')
  const items = channels.map((c) => h('li', { key: c.id }, channelLink(c.id, c.name), `: ${c.lacks.join(', ')}`))
  const rest = items.slice(listedChannels)
  return h('div', { class: 'lacks', 'data-lacks': true },
    h('ul', {},
      lacks.length > 0 && h('li', {}, `From its roles: ${lacks.join(', ')}`),
      items.slice(0, listedChannels)),
    rest.length > 0 && h('details', {}, h('summary', {}, `${rest.length} more`), h('ul', {}, rest)))
}

/** @param {Guild} guild */
function timers({ timers: list, timer_count: count, timers_partial: partial }) {
  return [
    h('ul', { class: 'errors' }, list.map((t) => timer({ ...t, guild_id: '' }))), // no link to this very page
    count > list.length && empty(`The next ${list.length} of ${number(count)}.`),
    partial ? empty('Only the earliest of the bot\'s timers were searched.') : count === 0 && empty('None.'),
  ]
}

/** @type {Page} */
export function guildPage(overview, bot, draw) {
  const { id } = address().params
  if (!id) return empty('The URL specifies no guild.')
  const answer = read(overview, draw, path`/guilds/${id}`, { bot })
  const showsTimers = showsAdvanced(overview.status.bots.find((b) => b.name === bot))
  return [
    heading('Guild', answer.value?.name || id, answer.value?.name && h('code', { class: 'facts' }, id)),
    h('div', { key: 'columns', class: 'columns side-first' },
      stories(overview, draw, { bot, guild: id }),
      h('section', {},
        h('div', {}, loaded(answer, (guild) => [
          facts(guild, overview.status),
          h('h2', {}, 'Missing permissions'), permissions(guild),
          (showsTimers || guild.timer_count > 0) && [h('h2', {}, 'Timers'), timers(guild)],
        ])),
        answer.value && guildLists(overview, draw, { bot, guild: id }),
        h('h2', {}, 'Refusals and dead letters'),
        letterGroups(overview, draw, { bot, guild: id }))),
  ]
}
