package setting

import (
	"strconv"
	"time"

	"github.com/botnode/botnode/internal/events/deferral"
)

const day = 24 * time.Hour

// Rows lists all settings of a bot, in the order of the reference. CONTRIBUTING.md says how to add one. A released row
// keeps its Key, Rules and Field, since they decide what the state machine stores.
var Rows = []Row{
	{
		Key: "token_file", Type: Custom(), Scope: Local, Effect: "at the node's next start",
		Description: "file with the bot's Discord token; local to this node, not replicated",
	},
	{
		Key: "discord_api", Type: Custom(), Default: "https://discord.com/api/v10", Field: "api",
		Description: "base URL of Discord's REST API",
		Effect:      "immediately for REST requests; for the gateway, when a shard next starts a new session",
	},
	{
		Key: "intents", Type: Custom(), Default: "default", Field: "intents",
		Description: "gateway intents: a list of names, all, privileged, none, " +
			"or default (the unprivileged intents plus those that the handlers need)",
		Effect: "one shard at a time: " +
			"each shard logs in to Discord again, and keeps its old session until the new one is ready",
	},
	{
		Key: "shards", Type: Custom(), Default: "auto", Field: "shards",
		Description: "shards to run: auto (Discord's recommended count), N (N shards), LO-HI/N " +
			"(shards LO to HI out of N), or manual (only those started with `shard connect`)",
		Effect: "immediately. Once shards are connected, " +
			"only manual or a value that selects those same shards is allowed; any other is rejected",
	},
	{
		Key: "placement", Type: Custom(), Default: "spread", Effect: Immediately, Field: "placement",
		Description: "how shards and the worker are assigned to nodes: " +
			"spread (over all nodes), or node IDs in order of preference, such as prefer:joe,mike+robert " +
			"(joe first, then mike and robert, then any other)",
	},
	{
		Key: "failback", Type: Switch(), Default: "false", Effect: Immediately, Field: "failback",
		Description: "after a failover, " +
			"move shards and the worker back to their preferred node once it has stayed up for failback_after",
	},
	{
		Key: "failback_if_needed", Type: Switch(), Default: "true", Rules: 13, Effect: Immediately,
		Description: "even without failback, move the worker back to its home node if it has a port, " +
			"an address on localhost, or files that only that node has; otherwise it returns at its next restart",
	},
	{
		Key: "failback_after", Type: Duration(0, day), Default: "10s", Effect: Immediately, Field: "failback_after_ms",
		Description: "how long a preferred node must stay up before the bot moves back to it; " +
			"doubles if it keeps failing",
	},
	{
		Key: "worker_failover_after", Type: Duration(1250*time.Millisecond, time.Minute), Default: "4s", Rules: 12,
		Effect: Immediately,
		Description: "how long the worker's node may be silent before another node starts the worker; " +
			"a node that has certainly ended isn't waited for, nor is any if a standby is ready",
	},
	{
		Key: "follow_worker", Type: Switch(), Default: "true", Rules: 11, Effect: Immediately, Field: "follow_worker",
		Description: "in a cluster with one bot, move the shards and the leadership to the node of its worker, " +
			"unless the worker is spread",
	},
	{
		Key: "retain_bytes", Type: Size(0, NoLimit), Default: "33554432", Effect: Immediately, Field: "retain_bytes",
		Description: "total size of the recent events kept for clients of the event stream, " +
			"in bytes or with a unit, such as 64MiB",
	},
	{
		Key: "retain_time", Type: Custom(), Default: "30d, or 23d with --backup-daily", Rules: 7,
		Effect: "within ten minutes", Field: "retain_ms",
		Description: "how long events, dead letters and cached messages are kept at most: " +
			"1d or more, off (no limit), or default",
	},
	{
		Key: "catch_up_bytes", Type: Custom(), Default: "128MiB, or five minutes' worth if more", Rules: 7,
		Effect: Immediately, Field: "catch_up_bytes",
		Description: "maximum total size of the events that each node queues for a worker; " +
			"at least 64KiB. 0 means the default",
	},
	{
		Key: "catch_up_time", Type: Custom(), Default: "24h", Rules: 7, Effect: Immediately, Field: "catch_up_ms",
		Description: "how long unhandled events stay queued for a worker; 0 means the default",
	},
	{
		Key: "worker_parts", Type: Custom(), Default: "off", Rules: 9,
		Effect: "the worker is restarted", Field: "worker_parts",
		Description: "run a sharded worker on all nodes: manager (spread the children of its sharding manager), " +
			"PARTS or PARTS/SHARDS (start the program once for each range of shards), or off",
	},
	{
		Key: "worker_max_memory", Type: Custom(), Default: "off", Rules: 10,
		Effect: Immediately, Field: "worker_max_memory",
		Description: "restart the worker in order when its processes use more memory than this, such as 500MiB; or off",
	},
	{
		Key: "worker_restart_at", Type: Custom(), Default: "off", Rules: 10,
		Effect: "at its next time, in UTC unless CRON_TZ=ZONE precedes it", Field: "worker_restart_at",
		Description: `restart the worker in order at the times of a cron expression, such as "0 4 * * *" (UTC) or ` +
			`"CRON_TZ=Europe/Berlin 0 4 * * *"; or off`,
	},
	{
		Key: "interrupted_notice", Type: Custom(), Default: strconv.Quote(deferral.Interrupted.DefaultText()),
		Rules: 10, Effect: Immediately, Field: "interrupted_notice",
		Description: "what a user is told if the worker's process ends before it has answered the user's command: " +
			"a text, off, or default",
	},
	{
		Key: "dead_menu_notice", Type: Custom(), Default: strconv.Quote(deferral.DeadMenu.DefaultText()),
		Rules: 10, Effect: Immediately, Field: "dead_menu_notice",
		Description: "what a user is told if no listener answers a click on a menu from before the worker's restart: " +
			"a text, off, or default",
	},
	{
		Key: "event_delay", Type: Custom(), Default: "100ms", Rules: 7, Effect: Immediately, Field: "event_delay_ms",
		Description: "how long an event may wait to be batched with others: up to 1s, off, or default " +
			"(which doesn't delay a message that the bot is likely to answer)",
	},
	{
		Key: "max_attempts", Type: Number(1, NoLimit), Default: "5", Effect: Immediately, Field: "max_attempts",
		Description: "number of attempts to handle an event before it is set aside as a dead letter",
	},
	{
		Key: "identify_reserve", Type: Number(0, NoLimit), Default: "5", Effect: Immediately, Field: "identify_reserve",
		Description: "number of Discord's daily session starts (logins) to keep in reserve: " +
			"when only this many are left, shards no longer log in automatically",
	},
	{
		Key: "rest_per_second", Type: Number(0, NoLimit), Default: "0", Effect: Immediately, Field: "rest_per_second",
		Description: "maximum REST requests per second for the whole cluster. " +
			"0 means Discord's limit, or a proportional share of it if this cluster runs only some of the bot's shards",
	},
	{
		Key: "journal", Type: Custom(), Default: "all but TYPING_START and PRESENCE_UPDATE",
		Effect: "immediately, for new events", Field: "journal",
		Description: "event types that the cluster stores even if no handler or proxy client subscribes to them",
	},
	{
		Key: "presence", Type: Custom(), Default: "none",
		Effect: "immediately, in existing sessions", Field: "presence",
		Description: "the bot's status and activities, as a Discord presence object",
	},
	{
		Key: "caches", Type: Custom(), Default: "all on, but messages and presences", Field: "caches",
		Description: `what each cache keeps: on, off, or {max: N, max_bytes: N, filter: "..."}; ` +
			`for example {members: {max: 100000, filter: "user.bot == false"}}`,
		Effect: "immediately for new objects, and gradually for cached ones (see `botnode cache stats`)",
	},
	{
		Key: "worker_reruns", Type: Choice("auto", "never", "crash", "always"), Default: "auto",
		Scope: OverridesFlag, Rules: 10, Effect: AtNextStart, Field: WorkerField,
	},
	{
		Key: "worker_match_by_order", Type: Switch(), Default: "false",
		Scope: OverridesFlag, Rules: 10, Effect: AtNextStart, Field: WorkerField,
	},
	{
		Key: "worker_overlap", Type: Switch(), Default: "false",
		Scope: OverridesFlag, Rules: 10, Effect: AtNextStart, Field: WorkerField,
	},
	{
		Key: "worker_exclusive", Type: Switch(), Default: "false",
		Scope: OverridesFlag, Rules: 10, Effect: AtNextStart, Field: WorkerField,
	},
	{
		Key: "standby", Type: Switch(), Default: "false",
		Scope: OverridesFlag, Rules: 10, Effect: AtNextStart, Field: WorkerField,
	},
	{
		Key: "standby_stateless", Type: Switch(), Default: "false",
		Scope: OverridesFlag, Rules: 10, Effect: AtNextStart, Field: WorkerField,
	},
	{
		Key: "worker_pace", Type: Switch(), Default: "true",
		Scope: OverridesFlag, Rules: 10, Effect: AtNextStart, Field: WorkerField,
	},
	{
		Key: "worker_load_timeout", Type: Duration(0, day), Default: "30s",
		Scope: OverridesFlag, Rules: 10, Effect: AtNextStart, Field: WorkerField,
	},
	{
		Key: "worker_event_timeout", Type: Duration(time.Millisecond, day), Default: "5m0s",
		Scope: OverridesFlag, Rules: 10, Effect: AtNextStart, Field: WorkerField,
	},
	{
		Key: "worker_replay", Type: Choice("current", "all", "none"), Default: "current",
		Scope: OverridesFlag, Rules: 11, Effect: WithoutRestart, Field: WorkerField,
	},
	{
		Key: "worker_start_timeout", Type: Duration(time.Millisecond, day), Default: "1m0s",
		Scope: OverridesFlag, Rules: 10, Effect: WithoutRestart, Field: WorkerField,
	},
	{
		Key: "worker_drain_timeout", Type: Duration(time.Millisecond, day), Default: "30s",
		Scope: OverridesFlag, Rules: 10, Effect: WithoutRestart, Field: WorkerField,
	},
	{
		Key: "worker_quiet_timeout", Type: Duration(0, day), Default: "2m0s",
		Scope: OverridesFlag, Rules: 10, Effect: WithoutRestart, Field: WorkerField,
	},
	{
		Key: "worker_canary", Type: Duration(0, day), Default: "1m0s",
		Scope: OverridesFlag, Rules: 10, Effect: WithoutRestart, Field: WorkerField,
	},
	{
		Key: "worker_linger", Type: Duration(0, day), Default: "15m0s",
		Scope: OverridesFlag, Rules: 10, Effect: WithoutRestart, Field: WorkerField,
	},
	{
		Key: "worker_linger_voice", Type: Duration(0, day), Default: "6h0m0s",
		Scope: OverridesFlag, Rules: 10, Effect: WithoutRestart, Field: WorkerField,
	},
	{
		Key: "worker_defer", Type: Switch(), Default: "true",
		Scope: OverridesFlag, Rules: 10, Effect: WithoutRestart, Field: WorkerField,
	},
	{
		Key: "worker_restart_blocked", Type: Switch(), Default: "false",
		Scope: OverridesFlag, Rules: 11, Effect: WithoutRestart, Field: WorkerField,
	},
	{
		Key: "alert_error_text", Type: Switch(), Default: "false",
		Scope: OverridesFlag, Rules: 10, Effect: WithoutRestart, Field: "alert_error_text",
	},
	{
		Key: "alert_webhook", Type: Custom(), Default: "off", Scope: Secret, Rules: 10, Effect: WithoutRestart,
		Description: "URL of the Discord webhook that gets the alerts, or off",
	},
	{
		Key: "heartbeat_url", Type: Custom(), Default: "off", Scope: Secret, Rules: 10, Effect: WithoutRestart,
		Description: "URL that is called once a minute while the bot is up, or off",
	},
}
