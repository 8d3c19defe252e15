package input

import (
	"time"

	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/link"
)

// FlagGroups is the only list of the flags that are also environment variables, in the order of the help. A seed flag
// (ScopeSeed) and its default apply only to a new bot: an existing bot keeps its replicated configuration.
var FlagGroups = []struct {
	Title string
	Flags []FlagDef
}{
	{"Node flags", nodeFlags},
	{"Bot flags", botFlags},
	{"Bot flags (used at the bot's first start only; later, use the config command)", seedFlags},
	{"Cluster flags", clusterFlags},
	{"Admin API flags", adminFlags},
	{"Security flags", securityFlags},
	{"Backup flags", backupFlags},
	{"Proxy flags", proxyFlags},
	{"Worker flags (for the COMMAND after --; botnode config set overrides most of them for the bot)", workerFlags},
	{"Logging flags", logFlags},
	{"Global flags", globalFlags},
}

var nodeFlags = []FlagDef{
	{Scope: ScopeStart, Name: "id", Value: "ID", Def: "",
		Usage: "the node's name in the cluster (default: the short host name)"},
	{Scope: ScopeStart, Name: "config", Value: "FILE", Def: "", NoFile: true,
		Usage: "configuration file (YAML)"},
	{Scope: ScopeStart, Name: "data-dir", Value: "DIR", Def: "",
		Usage: "directory for the node's state (default: $STATE_DIRECTORY or ./botnode-data)"},
	{Scope: ScopeStart, Name: "log-store", Value: "wal|bolt", Def: "wal", Words: []string{"wal", "bolt"},
		Usage: "storage engine for the Raft log: wal (a write-ahead log), or bolt (slower, " +
			"but readable with bbolt's tools). An existing log is converted at startup"},
	{Scope: ScopeStart, Name: "max-backlog", Value: "SIZE", Def: mebibytes(256 << 20),
		Usage: "pause reading from Discord when unhandled and failed events use this much memory. " +
			"In MiB or with a unit; at least 16 MiB, or 0 for no limit. Use the same value on all nodes"},
	{Scope: ScopeStart, Name: "handler-drain-timeout", Value: "DURATION", Def: node.DefaultHandlerDrainTimeout,
		Usage: "how long a stopping node waits for running Go handlers, at most 15m. " +
			"Give the supervisor ten seconds more"},
}

var botFlags = []FlagDef{
	{Scope: ScopeStart, Name: "token-file", Value: "FILE", Def: "",
		Usage: "file with the bot's Discord token (default: use BOTNODE_TOKEN, then DISCORD_TOKEN)"},
	{Scope: ScopeStart, Name: "builtin", Value: "none|ping", Def: "none", Words: []string{"none", "ping"},
		Usage: "built-in bot to run if the program has no handlers; ping replies to \"!ping X\" with \"pong X\""},
	{Scope: ScopeStart, Name: "renew-silent", Def: false,
		Usage: "automatically start a new Discord session for a shard that stops receiving an event type " +
			"while other shards still receive it (shown in botnode status as events_missing)"},
	{Scope: ScopeStart, Name: "pause-routes", Def: true,
		Usage: "fail REST requests without sending them when Discord has rejected their route five times in a row, " +
			"or when a channel's slow mode would cause a long wait. " +
			"If false, send every request, and wait for slow mode"},
	{Scope: ScopeStart, Name: "deployed-as", Value: "NAME", Def: "",
		Usage: "set by botnode setup for a bot in Go: the build's name, which the node shows as its version"},
	{Scope: ScopeStart, Name: "secret-env", Value: "NAME,...", Def: []string(nil),
		Usage: "environment variables of a bot in Go whose values are hidden in its errors and stories"},
	{Scope: ScopeStart, Name: "require-intents", Def: false,
		Usage: "stop this node's shards if Discord revokes a privileged intent, instead of continuing without it"},
}

var seedFlags = []FlagDef{
	{Scope: ScopeSeed, Name: "intents", Value: "NAME,...", Def: "",
		Usage: "gateway intents (default: " +
			"those that the program requests, or else the unprivileged intents plus those that its handlers need)"},
	{Scope: ScopeSeed, Name: "shards", Value: "auto|N|LO-HI/N|manual", Def: "auto",
		Usage: "shards to run: auto uses Discord's recommended count, N runs N shards, " +
			"LO-HI/N runs shards LO to HI out of N, " +
			"and manual runs only those started with botnode shard connect"},
	{Scope: ScopeSeed, Name: "placement", Value: "POLICY", Def: "spread",
		Usage: "how shards are assigned to nodes: spread (over all nodes), or node IDs in order of preference, " +
			"such as prefer:joe,mike+robert (joe first, then mike and robert, then any other)"},
	{Scope: ScopeSeed, Name: "failback", Def: false,
		Usage: "after a failover, move the bot back to its preferred node once it has stayed up for --failback-after"},
	{Scope: ScopeSeed, Name: "failback-after", Value: "DURATION", Def: "10s",
		Usage: "how long a preferred node must stay up before the bot moves back to it; doubles if it keeps failing"},
	{Scope: ScopeSeed, Name: "worker-parts", Value: "manager|N|N/TOTAL|off", Def: "off",
		Usage: "run a sharded worker on all nodes: manager spreads the children of its sharding manager, " +
			"and N or N/TOTAL starts the program once for each of N ranges of shards"},
	{Scope: ScopeSeed, Name: "discord-api", Value: "URL", Def: "https://discord.com/api/v10",
		Usage: "base URL of Discord's REST API"},
}

var clusterFlags = []FlagDef{
	{Scope: ScopeStart, Name: "bootstrap", Def: false,
		Usage: "create a new cluster with this node, if its data directory is new"},
	{Scope: ScopeStart, Name: "bootstrap-expect", Value: "N", Def: 0,
		Usage: "create a new cluster once N of the nodes listed in --join are up, " +
			"unless one of them is already in a cluster"},
	{Scope: ScopeStart, Name: "join", Value: "HOST:PORT,...", Def: []string(nil),
		Usage: "cluster addresses of nodes to join, tried in order"},
	{Scope: ScopeStart, Name: "join-token-file", Value: "FILE", Def: "",
		Usage: "file with a join token, which the node exchanges for a cluster certificate"},
	{Scope: ScopeStart, Name: "rejoin", Def: true,
		Usage: "let a node that has left its cluster use --join or --bootstrap again at its next start. " +
			"Set to false if a supervisor restarts the node automatically, or it would rejoin right after leaving"},
	{Scope: ScopeStart, Name: "cluster-addr", Value: "HOST:PORT", Def: "127.0.0.1:7101",
		Usage: "address to listen on for other nodes (TCP and UDP)"},
	{Scope: ScopeStart, Name: "advertise-addr", Value: "HOST:PORT", Def: "",
		Usage: "address at which other nodes reach this node (default: --cluster-addr)"},
	{Scope: ScopeStart, Name: "cluster-name", Value: "NAME", Def: "",
		Usage: "cluster name to show in the web console and in botnode status, such as production (default: " +
			"another node's --cluster-name)"},
	{Scope: ScopeStart, Name: "weight", Value: "N", Def: 1,
		Usage: "the node's share of the shards, relative to other nodes; " +
			"with 0 it gets only shards that no other node can take"},
	{Scope: ScopeStart, Name: "max-shards", Value: "N", Def: 0,
		Usage: "maximum number of shards on this node; 0 for no limit"},
	{Scope: ScopeStart, Name: "sync-nodes", Value: "ID,...", Def: []string(nil),
		Usage: "IDs of nodes that must be up before the bot starts; ignored if the bot is already running"},
	{Scope: ScopeStart, Name: "sync-timeout", Value: "DURATION", Def: 30 * time.Second,
		Usage: "how long to wait for the nodes in --sync-nodes before the bot starts without them"},
	{Scope: ScopeStart, Name: "hold-rules", Value: "N", Def: 0,
		Usage: "keep the cluster's data format (rules version) at N until you run botnode upgrade finalize, " +
			"so that an upgrade can be rolled back; 0 to disable"},
}

var adminFlags = []FlagDef{
	{Scope: ScopeStart, Name: "http-addr", Value: "HOST:PORT", Def: "127.0.0.1:7201",
		Usage: "address of the admin API; a non-loopback address requires BOTNODE_ADMIN_TOKEN and uses TLS with " +
			"the node's certificate"},
	{Scope: ScopeStart, Name: "http-tls-cert", Value: "FILE", Def: "",
		Usage: "your own certificate chain for the admin API (PEM); reloaded when the file changes"},
	{Scope: ScopeStart, Name: "http-tls-key", Value: "FILE", Def: "",
		Usage: "private key for --http-tls-cert (PEM)"},
	{Scope: ScopeStart, Name: "metrics-addr", Value: "HOST:PORT", Def: "",
		Usage: "separate address that serves /metrics without authentication"},
}

var securityFlags = []FlagDef{
	{Scope: ScopeStart, Name: "cluster-tls", Def: false,
		Usage: "use TLS between nodes even on a loopback address; " +
			"also turns TLS on for an existing single-node cluster. " +
			"On other addresses TLS is the default, unless --insecure is set"},
	{Scope: ScopeStart, Name: "data-key-file", Value: "FILE", Def: "",
		Usage: "file with the key that encrypts the data directory; keep the file outside that directory. " +
			"To replace the key, put the new key on the first line and older keys below (default: " +
			"generate a key and store it in the directory)"},
	{Scope: ScopeStart, Name: "insecure", Def: false,
		Usage: "allow non-loopback addresses without TLS between nodes and without an admin token"},
}

var backupFlags = []FlagDef{
	{Scope: ScopeStart, Name: "backup-dir", Value: "DIR", Def: "",
		Usage: "directory in which the leader saves backups; set it on every node (default: no backups)"},
	{Scope: ScopeStart, Name: "backup-every", Value: "DURATION", Def: time.Hour,
		Usage: "interval between backups"},
	{Scope: ScopeStart, Name: "backup-keep", Value: "N", Def: 48,
		Usage: "number of this cluster's backups to keep in --backup-dir; 0 keeps all"},
	{Scope: ScopeStart, Name: "backup-daily", Def: false,
		Usage: "also keep the last backup of each of the past seven days; set it on every node. " +
			"The default of retain_time is then 23d, so that no backup has an event that is over 30 days old"},
	{Scope: ScopeStart, Name: "backup-s3", Value: "URL", Def: "",
		Usage: "copy each new backup in --backup-dir to S3-compatible storage at https://HOST/BUCKET/PREFIX; " +
			"credentials come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or from the profile AWS_PROFILE in " +
			"~/.aws (keys, SSO or credential_process)"},
	{Scope: ScopeStart, Name: "hold-bots", Def: false,
		Usage: "keep all bots stopped until you run botnode unhold, for example to test a restore. " +
			"Requires --bootstrap and a new data directory. No Discord token is needed"},
}

var proxyFlags = []FlagDef{
	{Scope: ScopeStart, Name: "proxy-addr", Value: "HOST:PORT", Def: "",
		Usage: "address of the Discord-compatible proxy for bots in any language; " +
			"a non-loopback address requires --proxy-tls-cert (default: no proxy)"},
	{Scope: ScopeStart, Name: "proxy-public-url", Value: "URL", Def: "",
		Usage: "URL at which clients reach the proxy, the same on all nodes, such as wss://bots.example.org " +
			"(default: the address that the client connected to)"},
	{Scope: ScopeStart, Name: "proxy-tls-cert", Value: "FILE", Def: "",
		Usage: "certificate chain for the proxy (PEM); reloaded when the file changes"},
	{Scope: ScopeStart, Name: "proxy-tls-key", Value: "FILE", Def: "",
		Usage: "private key for --proxy-tls-cert (PEM)"},
	{Scope: ScopeRun, Name: "proxy", Value: "HOST:PORT,...", Def: []string(nil),
		Usage: "the --proxy-addr of each node; don't use a load balancer's address. " +
			"Connections use TLS, or plain HTTP for a loopback address. Prefix https:// or http:// to choose"},
	{Scope: ScopeRun, Name: "proxy-ca", Value: "FILE", Def: "",
		Usage: "CA certificates to trust for the proxies, in PEM (default: the system's)"},
	{Scope: ScopeRun, Name: "client-key-file", Value: "FILE", Def: "",
		Usage: "file with a client key that has the events, rest and catchup rights (default: use BOTNODE_CLIENT_KEY)"},
}

var workerFlags = []FlagDef{
	{Scope: ScopeRun, Name: "worker-name", Value: "NAME", Def: "",
		Usage: "name of this host in botnode status (default: the host name)"},
	{Scope: ScopeStart | ScopeRun, Name: "standby", Def: false,
		Usage: "keep a second worker process ready on another node or host, for immediate failover; " +
			"its listeners don't run until it takes over. Only for a bot that " + status.SecondProcessCondition},
	{Scope: ScopeStart | ScopeRun, Name: "standby-stateless", Def: false,
		Usage: "don't warn that the standby has opened a database: the bot keeps nothing of it from its start"},
	{Scope: ScopeStart | ScopeRun, Name: "worker-exclusive", Def: false,
		Usage: "never run two worker processes at once; this is the default"},
	{Scope: ScopeStart | ScopeRun, Name: "worker-overlap", Def: false,
		Usage: "at a deploy, start the new worker process beside the old one: no pause, and menus and music go on. " +
			"Only for a bot that " + status.SecondProcessCondition},
	{Scope: ScopeStart | ScopeRun, Name: "worker-load-timeout", Value: "DURATION", Def: worker.DefaultLoadTimeout,
		Usage: "how long slash commands wait for a new worker process that is still loading; 0 for no wait"},
	{Scope: ScopeStart | ScopeRun, Name: "worker-pace", Def: true,
		Usage: "keep commands apart that have waited for the worker, so that they don't run at the same time"},
	{Scope: ScopeStart | ScopeRun, Name: "worker-replay", Value: "WHICH", Def: link.ReplayCurrent,
		Usage: "which of the events that came while the bot was away reach its listeners: current (slash " +
			"commands whose users still wait, and payments), all (for bridges and logs), or none (as under pm2)"},
	{Scope: ScopeStart | ScopeRun, Name: "worker-restart-blocked", Def: false,
		Usage: "restart a worker whose event loop has been blocked for 5m, or for --worker-event-timeout if that is " +
			"longer, even if no standby or earlier release can serve"},
	{Scope: ScopeStart | ScopeRun, Name: "worker-canary", Value: "DURATION", Def: worker.DefaultCanary,
		Usage: "with the setting worker_parts, how long one part runs a new release before the other parts follow"},
	{Scope: ScopeStart | ScopeRun, Name: "worker-quiet-timeout", Value: "DURATION", Def: worker.DefaultQuietTimeout,
		Usage: "how long a deploy or a restart waits at most until no menu, form or question has been used for 30s, " +
			"and the bot is in no voice channel; 0 for no wait"},
	{Scope: ScopeStart | ScopeRun, Name: "worker-reruns", Value: "WHEN", Def: link.RerunsAuto,
		Usage: "when an interrupted listener runs again: never, crash (unless it waited for a user), always (also " +
			"then, and after the drain timeout), or auto (never, but crash if the bot asks for its events' keys)"},
	{Scope: ScopeStart | ScopeRun, Name: "worker-match-by-order", Def: false,
		Usage: "treat the requests of a listener that runs again as repeats by their order, even if they differ"},
	{Scope: ScopeStart | ScopeRun, Name: "worker-start-timeout", Value: "DURATION", Def: worker.DefaultStartTimeout,
		Usage: "how long a worker process may take to log in, and then to read more of its guilds, " +
			"if an earlier release or another node can take its place"},
	{Scope: ScopeStart | ScopeRun, Name: "worker-event-timeout", Value: "DURATION", Def: worker.DefaultEventTimeout,
		Usage: "how long the worker's listeners may take for one event; after this time the event counts as handled"},
	{Scope: ScopeStart | ScopeRun, Name: "worker-drain-timeout", Value: "DURATION", Def: worker.DefaultDrainTimeout,
		Usage: "how long the old worker process may take to finish its events when it is replaced"},
	{Scope: ScopeStart, Name: "files", Value: "PATH", Def: []string(nil),
		Usage: "a file or folder in the working directory to add to the replicated paths; may be repeated"},
	{Scope: ScopeStart, Name: "accept-deploys", Def: false,
		Usage: "install and run the code that botnode deploy sends to the cluster"},
	{Scope: ScopeStart | ScopeRun, Name: "worker-defer", Def: true,
		Usage: "defer the interactions that the worker doesn't answer in time, and deliver its answers later"},
	{Scope: ScopeStart | ScopeRun, Name: "worker-linger", Value: "DURATION", Def: worker.DefaultLinger,
		Usage: "with --worker-overlap, how long the old process may stay after a deploy for its open menus, " +
			"questions and timers; 0 turns lingering off, also for voice"},
	{Scope: ScopeStart | ScopeRun, Name: "worker-linger-voice", Value: "DURATION", Def: worker.DefaultVoiceLinger,
		Usage: "with --worker-overlap, how long the old process may stay after a deploy for a voice channel"},
}

var logFlags = []FlagDef{
	{Scope: ScopeStart | ScopeRun, Name: "log-level", Value: "LEVEL", Def: "info",
		Words: []string{"debug", "info", "warn", "error"},
		Usage: "minimum level to log: debug, info, warn or error"},
	{Scope: ScopeStart | ScopeRun, Name: "log-format", Value: "json|console", Def: "json",
		Words: []string{"json", "console"},
		Usage: "format of the log on standard error"},
	{Scope: ScopeStart, Name: "alert-webhook-file", Value: "FILE", Def: "",
		Usage: "file with the URL of a Discord webhook, which is told of new errors and of a cluster that isn't ok. " +
			"botnode config set alert_webhook overrides it on all nodes"},
	{Scope: ScopeStart, Name: "alert-error-text", Def: false,
		Usage: "send the text of errors to the webhook too, although it may quote users' messages"},
	{Scope: ScopeStart, Name: "logs-keep", Value: "DURATION", Def: botlog.DefaultLimits().Keep,
		Usage: "how long to keep the worker's output that botnode logs shows; at most 720h. 0 keeps none"},
	{Scope: ScopeStart, Name: "logs-size", Value: "SIZE", Def: mebibytes(botlog.DefaultLimits().Bytes),
		Usage: "disk space limit for the worker's output that botnode logs shows, in MiB or with a unit; " +
			"at least 1 MiB, or 0 to keep none"},
	{Scope: ScopeStart, Name: "stories-keep", Value: "DURATION", Def: story.DefaultLimits().Keep,
		Usage: "how long to keep the records (stories) that botnode why shows, for events that the bot acted on " +
			"or failed on; at most 720h. 0 turns recording off and deletes all records"},
	{Scope: ScopeStart, Name: "stories-keep-seen", Value: "DURATION", Def: story.DefaultLimits().KeepSeen,
		Usage: "how long to keep the records that botnode why shows, for events that had no handler or no effect; " +
			"0 keeps none"},
	{Scope: ScopeStart, Name: "stories-size", Value: "SIZE", Def: mebibytes(story.DefaultLimits().Bytes),
		Usage: "disk space limit for the event records that botnode why shows, in MiB or with a unit; " +
			"at least 1 MiB, or 0 to keep none"},
	{Scope: ScopeStart, Name: "stories-text", Def: false,
		Usage: "store message text in the event records that botnode why shows"},
}

var globalFlags = []FlagDef{
	{Scope: ScopeGlobal, Name: "http", Value: "URL", Def: "http://127.0.0.1:7201",
		Usage: "admin API address of the node to connect to, or ssh://HOST,HOST,... for any of several; " +
			"in a folder that botnode setup has set up, its hosts are the default"},
	{Scope: ScopeGlobal, Name: "http-ca", Value: "FILE", Def: "",
		Usage: "CA certificates to trust for HTTPS, in PEM, such as the output of botnode tls ca " +
			"(default: the system's)"},
	{Scope: ScopeGlobal, Name: "http-account", Value: "NAME", Def: "",
		Usage: "account that runs the node at a loopback address, if that isn't yours, root or botnode's service"},
	{Scope: ScopeGlobal, Name: "bot", Value: "NAME", Def: "",
		Usage: "bot to act on, if the cluster has several"},
}
