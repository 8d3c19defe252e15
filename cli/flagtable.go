package cli

import (
	"time"

	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/link"
)

// flagGroups is the only list of the flags that are also environment variables, in the order of the help. A seed flag
// (scopeSeed) and its default apply only to a new bot: an existing bot keeps its replicated configuration.
var flagGroups = []struct {
	title string
	flags []flagDef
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

var nodeFlags = []flagDef{
	{scope: scopeStart, name: "id", value: "ID", def: "",
		usage: "the node's name in the cluster (default: the short host name)"},
	{scope: scopeStart, name: "config", value: "FILE", def: "", noFile: true,
		usage: "configuration file (YAML)"},
	{scope: scopeStart, name: "data-dir", value: "DIR", def: "",
		usage: "directory for the node's state (default: $STATE_DIRECTORY or ./botnode-data)"},
	{scope: scopeStart, name: "log-store", value: "wal|bolt", def: "wal", words: []string{"wal", "bolt"},
		usage: "storage engine for the Raft log: wal (a write-ahead log), or bolt (slower, " +
			"but readable with bbolt's tools). An existing log is converted at startup"},
	{scope: scopeStart, name: "max-backlog", value: "SIZE", def: mebibytes(256 << 20),
		usage: "pause reading from Discord when unhandled and failed events use this much memory. " +
			"In MiB or with a unit; at least 16 MiB, or 0 for no limit. Use the same value on all nodes"},
	{scope: scopeStart, name: "handler-drain-timeout", value: "DURATION", def: node.DefaultHandlerDrainTimeout,
		usage: "how long a stopping node waits for running Go handlers, at most 15m. " +
			"Give the supervisor ten seconds more"},
}

var botFlags = []flagDef{
	{scope: scopeStart, name: "token-file", value: "FILE", def: "",
		usage: "file with the bot's Discord token (default: use BOTNODE_TOKEN, then DISCORD_TOKEN)"},
	{scope: scopeStart, name: "builtin", value: "none|ping", def: "none", words: []string{"none", "ping"},
		usage: "built-in bot to run if the program has no handlers; ping replies to \"!ping X\" with \"pong X\""},
	{scope: scopeStart, name: "renew-silent", def: false,
		usage: "automatically start a new Discord session for a shard that stops receiving an event type " +
			"while other shards still receive it (shown in botnode status as events_missing)"},
	{scope: scopeStart, name: "pause-routes", def: true,
		usage: "fail REST requests without sending them when Discord has rejected their route five times in a row, " +
			"or when a channel's slow mode would cause a long wait. " +
			"If false, send every request, and wait for slow mode"},
	{scope: scopeStart, name: "deployed-as", value: "NAME", def: "",
		usage: "set by botnode setup for a bot in Go: the build's name, which the node shows as its version"},
	{scope: scopeStart, name: "secret-env", value: "NAME,...", def: []string(nil),
		usage: "environment variables of a bot in Go whose values are hidden in its errors and stories"},
	{scope: scopeStart, name: "require-intents", def: false,
		usage: "stop this node's shards if Discord revokes a privileged intent, instead of continuing without it"},
}

var seedFlags = []flagDef{
	{scope: scopeSeed, name: "intents", value: "NAME,...", def: "",
		usage: "gateway intents (default: " +
			"those that the program requests, or else the unprivileged intents plus those that its handlers need)"},
	{scope: scopeSeed, name: "shards", value: "auto|N|LO-HI/N|manual", def: "auto",
		usage: "shards to run: auto uses Discord's recommended count, N runs N shards, " +
			"LO-HI/N runs shards LO to HI out of N, " +
			"and manual runs only those started with botnode shard connect"},
	{scope: scopeSeed, name: "placement", value: "POLICY", def: "spread",
		usage: "how shards are assigned to nodes: spread (over all nodes), or node IDs in order of preference, " +
			"such as prefer:joe,mike+robert (joe first, then mike and robert, then any other)"},
	{scope: scopeSeed, name: "failback", def: false,
		usage: "after a failover, move the bot back to its preferred node once it has stayed up for --failback-after"},
	{scope: scopeSeed, name: "failback-after", value: "DURATION", def: "10s",
		usage: "how long a preferred node must stay up before the bot moves back to it; doubles if it keeps failing"},
	{scope: scopeSeed, name: "worker-parts", value: "manager|N|N/TOTAL|off", def: "off",
		usage: "run a sharded worker on all nodes: manager spreads the children of its sharding manager, " +
			"and N or N/TOTAL starts the program once for each of N ranges of shards"},
	{scope: scopeSeed, name: "discord-api", value: "URL", def: "https://discord.com/api/v10",
		usage: "base URL of Discord's REST API"},
}

var clusterFlags = []flagDef{
	{scope: scopeStart, name: "bootstrap", def: false,
		usage: "create a new cluster with this node, if its data directory is new"},
	{scope: scopeStart, name: "bootstrap-expect", value: "N", def: 0,
		usage: "create a new cluster once N of the nodes listed in --join are up, " +
			"unless one of them is already in a cluster"},
	{scope: scopeStart, name: "join", value: "HOST:PORT,...", def: []string(nil),
		usage: "cluster addresses of nodes to join, tried in order"},
	{scope: scopeStart, name: "join-token-file", value: "FILE", def: "",
		usage: "file with a join token, which the node exchanges for a cluster certificate"},
	{scope: scopeStart, name: "rejoin", def: true,
		usage: "let a node that has left its cluster use --join or --bootstrap again at its next start. " +
			"Set to false if a supervisor restarts the node automatically, or it would rejoin right after leaving"},
	{scope: scopeStart, name: "cluster-addr", value: "HOST:PORT", def: "127.0.0.1:7101",
		usage: "address to listen on for other nodes (TCP and UDP)"},
	{scope: scopeStart, name: "advertise-addr", value: "HOST:PORT", def: "",
		usage: "address at which other nodes reach this node (default: --cluster-addr)"},
	{scope: scopeStart, name: "cluster-name", value: "NAME", def: "",
		usage: "cluster name to show in the web console and in botnode status, such as production (default: " +
			"another node's --cluster-name)"},
	{scope: scopeStart, name: "weight", value: "N", def: 1,
		usage: "the node's share of the shards, relative to other nodes; " +
			"with 0 it gets only shards that no other node can take"},
	{scope: scopeStart, name: "max-shards", value: "N", def: 0,
		usage: "maximum number of shards on this node; 0 for no limit"},
	{scope: scopeStart, name: "sync-nodes", value: "ID,...", def: []string(nil),
		usage: "IDs of nodes that must be up before the bot starts; ignored if the bot is already running"},
	{scope: scopeStart, name: "sync-timeout", value: "DURATION", def: 30 * time.Second,
		usage: "how long to wait for the nodes in --sync-nodes before the bot starts without them"},
	{scope: scopeStart, name: "hold-rules", value: "N", def: 0,
		usage: "keep the cluster's data format (rules version) at N until you run botnode upgrade finalize, " +
			"so that an upgrade can be rolled back; 0 to disable"},
}

var adminFlags = []flagDef{
	{scope: scopeStart, name: "http-addr", value: "HOST:PORT", def: "127.0.0.1:7201",
		usage: "address of the admin API; a non-loopback address requires BOTNODE_ADMIN_TOKEN and uses TLS with " +
			"the node's certificate"},
	{scope: scopeStart, name: "http-tls-cert", value: "FILE", def: "",
		usage: "your own certificate chain for the admin API (PEM); reloaded when the file changes"},
	{scope: scopeStart, name: "http-tls-key", value: "FILE", def: "",
		usage: "private key for --http-tls-cert (PEM)"},
	{scope: scopeStart, name: "metrics-addr", value: "HOST:PORT", def: "",
		usage: "separate address that serves /metrics without authentication"},
}

var securityFlags = []flagDef{
	{scope: scopeStart, name: "cluster-tls", def: false,
		usage: "use TLS between nodes even on a loopback address; " +
			"also turns TLS on for an existing single-node cluster. " +
			"On other addresses TLS is the default, unless --insecure is set"},
	{scope: scopeStart, name: "data-key-file", value: "FILE", def: "",
		usage: "file with the key that encrypts the data directory; keep the file outside that directory. " +
			"To replace the key, put the new key on the first line and older keys below (default: " +
			"generate a key and store it in the directory)"},
	{scope: scopeStart, name: "insecure", def: false,
		usage: "allow non-loopback addresses without TLS between nodes and without an admin token"},
}

var backupFlags = []flagDef{
	{scope: scopeStart, name: "backup-dir", value: "DIR", def: "",
		usage: "directory in which the leader saves backups; set it on every node (default: no backups)"},
	{scope: scopeStart, name: "backup-every", value: "DURATION", def: time.Hour,
		usage: "interval between backups"},
	{scope: scopeStart, name: "backup-keep", value: "N", def: 48,
		usage: "number of this cluster's backups to keep in --backup-dir; 0 keeps all"},
	{scope: scopeStart, name: "backup-daily", def: false,
		usage: "also keep the last backup of each of the past seven days; set it on every node. " +
			"The default of retain_time is then 23d, so that no backup has an event that is over 30 days old"},
	{scope: scopeStart, name: "backup-s3", value: "URL", def: "",
		usage: "copy each new backup in --backup-dir to S3-compatible storage at https://HOST/BUCKET/PREFIX; " +
			"credentials come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or from the profile AWS_PROFILE in " +
			"~/.aws (keys, SSO or credential_process)"},
	{scope: scopeStart, name: "hold-bots", def: false,
		usage: "keep all bots stopped until you run botnode unhold, for example to test a restore. " +
			"Requires --bootstrap and a new data directory. No Discord token is needed"},
}

var proxyFlags = []flagDef{
	{scope: scopeStart, name: "proxy-addr", value: "HOST:PORT", def: "",
		usage: "address of the Discord-compatible proxy for bots in any language; " +
			"a non-loopback address requires --proxy-tls-cert (default: no proxy)"},
	{scope: scopeStart, name: "proxy-public-url", value: "URL", def: "",
		usage: "URL at which clients reach the proxy, the same on all nodes, such as wss://bots.example.org " +
			"(default: the address that the client connected to)"},
	{scope: scopeStart, name: "proxy-tls-cert", value: "FILE", def: "",
		usage: "certificate chain for the proxy (PEM); reloaded when the file changes"},
	{scope: scopeStart, name: "proxy-tls-key", value: "FILE", def: "",
		usage: "private key for --proxy-tls-cert (PEM)"},
	{scope: scopeRun, name: "proxy", value: "HOST:PORT,...", def: []string(nil),
		usage: "the --proxy-addr of each node; don't use a load balancer's address. " +
			"Connections use TLS, or plain HTTP for a loopback address. Prefix https:// or http:// to choose"},
	{scope: scopeRun, name: "proxy-ca", value: "FILE", def: "",
		usage: "CA certificates to trust for the proxies, in PEM (default: the system's)"},
	{scope: scopeRun, name: "client-key-file", value: "FILE", def: "",
		usage: "file with a client key that has the events, rest and catchup rights (default: use BOTNODE_CLIENT_KEY)"},
}

var workerFlags = []flagDef{
	{scope: scopeRun, name: "worker-name", value: "NAME", def: "",
		usage: "name of this host in botnode status (default: the host name)"},
	{scope: scopeStart | scopeRun, name: "standby", def: false,
		usage: "keep a second worker process ready on another node or host, for immediate failover; " +
			"its listeners don't run until it takes over. Only for a bot that " + status.SecondProcessCondition},
	{scope: scopeStart | scopeRun, name: "standby-stateless", def: false,
		usage: "don't warn that the standby has opened a database: the bot keeps nothing of it from its start"},
	{scope: scopeStart | scopeRun, name: "worker-exclusive", def: false,
		usage: "never run two worker processes at once; this is the default"},
	{scope: scopeStart | scopeRun, name: "worker-overlap", def: false,
		usage: "at a deploy, start the new worker process beside the old one: no pause, and menus and music go on. " +
			"Only for a bot that " + status.SecondProcessCondition},
	{scope: scopeStart | scopeRun, name: "worker-load-timeout", value: "DURATION", def: worker.DefaultLoadTimeout,
		usage: "how long slash commands wait for a new worker process that is still loading; 0 for no wait"},
	{scope: scopeStart | scopeRun, name: "worker-pace", def: true,
		usage: "keep commands apart that have waited for the worker, so that they don't run at the same time"},
	{scope: scopeStart | scopeRun, name: "worker-replay", value: "WHICH", def: link.ReplayCurrent,
		usage: "which of the events that came while the bot was away reach its listeners: current (slash " +
			"commands whose users still wait, and payments), all (for bridges and logs), or none (as under pm2)"},
	{scope: scopeStart | scopeRun, name: "worker-restart-blocked", def: false,
		usage: "restart a worker whose event loop has been blocked for 5m, or for --worker-event-timeout if that is " +
			"longer, even if no standby or earlier release can serve"},
	{scope: scopeStart | scopeRun, name: "worker-canary", value: "DURATION", def: worker.DefaultCanary,
		usage: "with the setting worker_parts, how long one part runs a new release before the other parts follow"},
	{scope: scopeStart | scopeRun, name: "worker-quiet-timeout", value: "DURATION", def: worker.DefaultQuietTimeout,
		usage: "how long a deploy or a restart waits at most until no menu, form or question has been used for 30s, " +
			"and the bot is in no voice channel; 0 for no wait"},
	{scope: scopeStart | scopeRun, name: "worker-reruns", value: "WHEN", def: link.RerunsAuto,
		usage: "when an interrupted listener runs again: never, crash (unless it waited for a user), always (also " +
			"then, and after the drain timeout), or auto (never, but crash if the bot asks for its events' keys)"},
	{scope: scopeStart | scopeRun, name: "worker-match-by-order", def: false,
		usage: "treat the requests of a listener that runs again as repeats by their order, even if they differ"},
	{scope: scopeStart | scopeRun, name: "worker-start-timeout", value: "DURATION", def: worker.DefaultStartTimeout,
		usage: "how long a worker process may take to log in, and then to read more of its guilds, " +
			"if an earlier release or another node can take its place"},
	{scope: scopeStart | scopeRun, name: "worker-event-timeout", value: "DURATION", def: worker.DefaultEventTimeout,
		usage: "how long the worker's listeners may take for one event; after this time the event counts as handled"},
	{scope: scopeStart | scopeRun, name: "worker-drain-timeout", value: "DURATION", def: worker.DefaultDrainTimeout,
		usage: "how long the old worker process may take to finish its events when it is replaced"},
	{scope: scopeStart, name: "files", value: "PATH", def: []string(nil),
		usage: "a file or folder in the working directory to add to the replicated paths; may be repeated"},
	{scope: scopeStart, name: "accept-deploys", def: false,
		usage: "install and run the code that botnode deploy sends to the cluster"},
	{scope: scopeStart | scopeRun, name: "worker-defer", def: true,
		usage: "defer the interactions that the worker doesn't answer in time, and deliver its answers later"},
	{scope: scopeStart | scopeRun, name: "worker-linger", value: "DURATION", def: worker.DefaultLinger,
		usage: "with --worker-overlap, how long the old process may stay after a deploy for its open menus, " +
			"questions and timers; 0 turns lingering off, also for voice"},
	{scope: scopeStart | scopeRun, name: "worker-linger-voice", value: "DURATION", def: worker.DefaultVoiceLinger,
		usage: "with --worker-overlap, how long the old process may stay after a deploy for a voice channel"},
}

var logFlags = []flagDef{
	{scope: scopeStart | scopeRun, name: "log-level", value: "LEVEL", def: "info",
		words: []string{"debug", "info", "warn", "error"},
		usage: "minimum level to log: debug, info, warn or error"},
	{scope: scopeStart | scopeRun, name: "log-format", value: "json|console", def: "json",
		words: []string{"json", "console"},
		usage: "format of the log on standard error"},
	{scope: scopeStart, name: "alert-webhook-file", value: "FILE", def: "",
		usage: "file with the URL of a Discord webhook, which is told of new errors and of a cluster that isn't ok. " +
			"botnode config set alert_webhook overrides it on all nodes"},
	{scope: scopeStart, name: "alert-error-text", def: false,
		usage: "send the text of errors to the webhook too, although it may quote users' messages"},
	{scope: scopeStart, name: "logs-keep", value: "DURATION", def: botlog.DefaultLimits().Keep,
		usage: "how long to keep the worker's output that botnode logs shows; at most 720h. 0 keeps none"},
	{scope: scopeStart, name: "logs-size", value: "SIZE", def: mebibytes(botlog.DefaultLimits().Bytes),
		usage: "disk space limit for the worker's output that botnode logs shows, in MiB or with a unit; " +
			"at least 1 MiB, or 0 to keep none"},
	{scope: scopeStart, name: "stories-keep", value: "DURATION", def: story.DefaultLimits().Keep,
		usage: "how long to keep the records (stories) that botnode why shows, for events that the bot acted on " +
			"or failed on; at most 720h. 0 turns recording off and deletes all records"},
	{scope: scopeStart, name: "stories-keep-seen", value: "DURATION", def: story.DefaultLimits().KeepSeen,
		usage: "how long to keep the records that botnode why shows, for events that had no handler or no effect; " +
			"0 keeps none"},
	{scope: scopeStart, name: "stories-size", value: "SIZE", def: mebibytes(story.DefaultLimits().Bytes),
		usage: "disk space limit for the event records that botnode why shows, in MiB or with a unit; " +
			"at least 1 MiB, or 0 to keep none"},
	{scope: scopeStart, name: "stories-text", def: false,
		usage: "store message text in the event records that botnode why shows"},
}

var globalFlags = []flagDef{
	{scope: scopeGlobal, name: "http", value: "URL", def: "http://127.0.0.1:7201",
		usage: "admin API address of the node to connect to, or ssh://HOST,HOST,... for any of several; " +
			"in a folder that botnode setup has set up, its hosts are the default"},
	{scope: scopeGlobal, name: "http-ca", value: "FILE", def: "",
		usage: "CA certificates to trust for HTTPS, in PEM, such as the output of botnode tls ca " +
			"(default: the system's)"},
	{scope: scopeGlobal, name: "bot", value: "NAME", def: "",
		usage: "bot to act on, if the cluster has several"},
}
