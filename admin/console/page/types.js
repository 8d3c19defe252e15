// The fields of the admin API's answers that the pages use, named as in package admin. Only the type checker reads it.

/** @typedef {Node | string | number | false | null | undefined | unknown[]} Content What `h` takes as a child. */

/**
 * @typedef {object} Overview
 * @property {number} number counts the polls of this tab
 * @property {number} at_ms
 * @property {Status} status
 * @property {Record<string, number>} [errors]
 *
 * @typedef {object} Status
 * @property {string} id
 * @property {string} cluster_id
 * @property {string} [cluster_name]
 * @property {'ok' | 'degraded' | 'down'} health
 * @property {unknown[]} problems
 * @property {{ id: string } | null} leader
 * @property {boolean} stale
 * @property {Member[]} nodes
 * @property {{ newest_ms: number, off_machines_ms: number, off_machines_place?: string }} [backups]
 * @property {Bot[]} bots
 * @property {{ bot: string, id: number, total: number, owner: string, state: string }[]} shards
 *
 * @typedef {object} Member
 * @property {string} id
 * @property {boolean} alive
 * @property {boolean} [draining]
 * @property {{ every_ms: number, last_ms?: number, failed?: string }} [backups]
 *
 * @typedef {object} Copy
 * @property {string} id
 * @property {string} node
 * @property {string} state
 * @property {string} [part]
 * @property {number} [release]
 * @property {string} [commit]
 * @property {Usage} [usage]
 *
 * @typedef {object} Bot
 * @property {string} name
 * @property {string} [user_name]
 * @property {number} dead_letters
 * @property {number} [refused]
 * @property {Record<string, number>} shards_by_state
 * @property {Worker} [worker]
 *
 * @typedef {object} Worker
 * @property {string} bot
 * @property {string} state
 * @property {string} where
 * @property {Copy[]} copies
 * @property {Part[]} [parts]
 * @property {string} [unserved]
 * @property {string} [not_spread]
 * @property {{ number: number, commit?: string }} [release]
 * @property {{ step: string, for?: string, left_ms?: number, done?: number, parts?: number }} [restart]
 * @property {Stop} [stop]
 * @property {boolean} [no_replay]
 * @property {boolean} [replays_all]
 * @property {number} unfinished
 * @property {number} crashes
 * @property {number} recent_crashes
 * @property {boolean} [why_is_loss]
 * @property {string} why
 *
 * @typedef {object} Part
 * @property {string} name
 * @property {string} state
 * @property {string} where
 * @property {number} [release]
 * @property {boolean} [canary]
 * @property {number} crashes
 * @property {number} unfinished
 *
 * @typedef {object} Stop
 * @property {number} since_ms
 * @property {string} by
 * @property {boolean} ending
 * @property {boolean} drops_events
 * @property {number} notices
 * @property {number} lost
 *
 * @typedef {{ uptime_s: number, processes: number, memory_bytes: number, cpu_percent: number }} Usage
 *
 * @typedef {HappeningFields & Origin} Happening
 * @typedef {object} HappeningFields
 * @property {string} id
 * @property {number} at_ms
 * @property {string} kind
 * @property {string} [handler]
 * @property {string} [message]
 * @property {string} [error]
 * @property {string} [stack]
 * @property {number} [pos] of its event
 * @property {string} [part] of the worker
 *
 * @typedef {{ count: number, failed: number, unanswered?: number }} HandlerCounts
 * @typedef {HandlerCounts & { name: string, p50_ms: number, p95_ms: number }} HandlerActivity
 * @typedef {'at_ms' | 'events' | 'runs' | 'failures' | 'p50_ms' | 'p95_ms' | 'requests' | 'limited'} CountField
 * @typedef {CountField | 'memory_bytes' | 'cpu_percent'} PointField
 * @typedef {Record<PointField, number>} Point
 * @typedef {{ step_ms: number, points: Point[], marks: Happening[], handlers: HandlerActivity[] }} SeriesFields
 * @typedef {SeriesFields & { p50_ms: number, p95_ms: number }} Series
 *
 * @typedef {'guild' | 'channel' | 'user'} Kind
 * @typedef {{ kind: Kind, id: string, name: string, guild_id?: string, guild_name?: string }} Match
 * @typedef {{ matches: Match[], partial?: boolean }} Found
 *
 * @typedef {Record<string, string>} Names of guilds, channels and users, by their ids
 * @typedef {{ guild_id?: string, channel_id?: string, user_id?: string }} Origin
 */

/**
 * A page of the console. It is called after each poll, and calls `draw` when an answer of its own has come.
 * @typedef {(overview: Overview, bot: string, draw: () => void) => Content} Page
 */

export {}
