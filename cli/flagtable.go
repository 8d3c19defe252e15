package cli

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/botnode/botnode/internal/story"
	"github.com/botnode/botnode/internal/typed"
	"github.com/botnode/botnode/worker"
)

// scope says which commands have a flag. A flag may have several.
type scope uint8

const (
	scopeGlobal scope = 1 << iota // every command that speaks to a node
	scopeStart                    // start: settings of this node
	scopeSeed                     // start: seeds of a bot's replicated configuration
	scopeRun                      // run
)

// flagDef is one row of the table of flags.
type flagDef struct {
	scope  scope
	name   string
	value  string // the value's placeholder in help; "" for a switch
	def    any    // string, bool, int, mebibytes, time.Duration or []string
	usage  string
	noFile bool     // not a key of the file
	words  []string // values for shell completion
}

// flagTable is the only list of flags. A seed's default applies only to a new bot: an existing bot
// keeps its replicated configuration.
var flagTable = []flagDef{
	{scope: scopeGlobal, name: "http", value: "URL", def: "http://127.0.0.1:7201", usage: "admin API of the node that is spoken to"},
	{scope: scopeGlobal, name: "http-ca", value: "FILE", def: "", usage: "certificates (PEM) of the authorities that are believed about https, such as what botnode tls ca prints (default: the system's)"},
	{scope: scopeGlobal, name: "bot", value: "NAME", def: "", usage: "the bot that is meant, where there are several"},

	{scope: scopeStart, name: "id", value: "ID", def: "", usage: "the node's name in the cluster (default: the short host name)"},
	{scope: scopeStart, name: "cluster-name", value: "NAME", def: "", usage: "a name such as production, which the " +
		"console and the status show; a node without one shows another node's"},
	{scope: scopeStart, name: "data-dir", value: "DIR", def: "", usage: "where the node keeps its state (default: $STATE_DIRECTORY or ./botnode-data)"},
	{scope: scopeStart, name: "data-key-file", value: "FILE", def: "", usage: "file outside the data directory " +
		"with the key that the directory is encrypted under; earlier keys may follow, one a line " +
		"(default: a key that the node makes, and keeps in the directory)"},
	{scope: scopeStart, name: "log-store", value: "wal|bolt", def: "wal", usage: "where the node keeps its Raft log: a write-ahead log, or a bbolt database, slower, that bbolt's tools can look into; a log that is in the other one moves at the start", words: []string{"wal", "bolt"}},
	{scope: scopeStart, name: "cluster-addr", value: "HOST:PORT", def: "127.0.0.1:7101", usage: "address for the other nodes: TCP and UDP"},
	{scope: scopeStart, name: "advertise-addr", value: "HOST:PORT", def: "", usage: "cluster address as the other nodes reach it (default: --cluster-addr)"},
	{scope: scopeStart, name: "http-addr", value: "HOST:PORT", def: "127.0.0.1:7201", usage: "address of the admin API; beyond loopback it needs BOTNODE_ADMIN_TOKEN, and has TLS by the node's own certificate"},
	{scope: scopeStart, name: "http-tls-cert", value: "FILE", def: "", usage: "a certificate of your own for the admin API, with its chain (PEM); read again when the file changes"},
	{scope: scopeStart, name: "http-tls-key", value: "FILE", def: "", usage: "the key of that certificate (PEM)"},
	{scope: scopeStart, name: "proxy-addr", value: "HOST:PORT", def: "", usage: "address of the proxy, a Discord for bots in any language; beyond loopback it needs --proxy-tls-cert (default: no proxy)"},
	{scope: scopeStart, name: "proxy-public-url", value: "URL", def: "", usage: "the proxy's address as clients reach it, one for all nodes, such as wss://bots.example.org (default: the address that a client used)"},
	{scope: scopeStart, name: "proxy-tls-cert", value: "FILE", def: "", usage: "the proxy's certificate, with its chain (PEM); read again when the file changes"},
	{scope: scopeStart, name: "proxy-tls-key", value: "FILE", def: "", usage: "the key of that certificate (PEM)"},
	{scope: scopeStart, name: "metrics-addr", value: "HOST:PORT", def: "", usage: "a separate address for /metrics, without a token"},
	{scope: scopeStart, name: "bootstrap", def: false, usage: "make a cluster of this node, if its directory is fresh"},
	{scope: scopeStart, name: "join", value: "HOST:PORT,...", def: []string(nil), usage: "cluster addresses of nodes to join, tried in turn"},
	{scope: scopeStart, name: "join-token-file", value: "FILE", def: "", usage: "file with a join token, with which the node gets a certificate of the cluster that it joins"},
	{scope: scopeStart, name: "rejoin", def: true, usage: "let a node that has left its cluster follow --join and " +
		"--bootstrap at its next start; false where it is restarted whatever its exit code"},
	{scope: scopeStart, name: "cluster-tls", def: false, usage: "TLS between nodes on loopback, too; " +
		"beyond it they have TLS unless --insecure is given. It gives TLS to an existing cluster of one node"},
	{scope: scopeStart, name: "bootstrap-expect", value: "N", def: 0, usage: "make a cluster once N of the nodes in --join are up and none has one"},
	{scope: scopeStart, name: "sync-nodes", value: "ID,...", def: []string(nil), usage: "ids of nodes that have to be up before the bot starts, where it doesn't run in the cluster yet"},
	{scope: scopeStart, name: "sync-timeout", value: "DURATION", def: 30 * time.Second, usage: "how long to wait for --sync-nodes"},
	{scope: scopeStart, name: "weight", value: "N", def: 1, usage: "the node's share of the shards relative to the others'; 0: only shards that no other node can have"},
	{scope: scopeStart, name: "max-shards", value: "N", def: 0, usage: "the most shards that the node is given; 0 for no bound"},
	{scope: scopeStart, name: "max-backlog", value: "SIZE", def: mebibytes(256 << 20), usage: "how much memory " +
		"unfinished events and dead letters may take before nothing more is read from Discord, " +
		"in MiB or with a unit; the same on all nodes; 16 MiB at the least, 0 for no bound"},
	{scope: scopeStart, name: "stories-keep", value: "DURATION", def: story.DefaultLimits().Keep, usage: "how long " +
		"the node keeps the stories of events that acted or failed, for botnode why; 720h at the most, " +
		"0 to keep no stories and delete those that it has"},
	{scope: scopeStart, name: "stories-keep-seen", value: "DURATION", def: story.DefaultLimits().KeepSeen,
		usage: "how long it keeps those of events that were only looked at, or that nobody wanted; 0 for not at all"},
	{scope: scopeStart, name: "stories-size", value: "SIZE", def: mebibytes(story.DefaultLimits().Bytes),
		usage: "how much of the disk stories may take, in MiB or with a unit; 1 MiB at the least, 0 to keep none"},
	{scope: scopeStart, name: "stories-text", def: false, usage: "keep the text of messages in their stories"},
	{scope: scopeStart, name: "renew-silent", def: false, usage: "begin a new session for a shard of this node that gets no events of a kind though others still do (events_missing)"},
	{scope: scopeStart, name: "pause-routes", def: true, usage: "pause a route that Discord has refused five " +
		"times in a row, and give up at a long slow mode; false sends each request and waits for any slow mode"},
	{scope: scopeStart, name: "require-intents", def: false, usage: "stop a shard of this node if Discord " +
		"takes a privileged intent away, instead of going on without it"},
	{scope: scopeStart, name: "hold-bots", def: false, usage: "with --bootstrap and a fresh directory: " +
		"the new cluster connects nothing and runs nothing until botnode release, and needs no token; " +
		"for a trial restore"},
	{scope: scopeStart, name: "hold-rules", value: "N", def: 0, usage: "keep rules newer than N from coming into " +
		"force until botnode upgrade finalize, so that the cluster can go back to the version that knows N; " +
		"0 to hold none"},
	{scope: scopeStart, name: "backup-dir", value: "DIR", def: "", usage: "where the node saves backups while it leads: give it to every node (default: no backups)"},
	{scope: scopeStart, name: "backup-every", value: "DURATION", def: time.Hour, usage: "how often"},
	{scope: scopeStart, name: "backup-keep", value: "N", def: 48, usage: "how many of the cluster's backups stay in --backup-dir; 0 for all"},
	{scope: scopeStart, name: "backup-s3", value: "URL", def: "", usage: "S3-compatible storage, " +
		"as https://HOST/BUCKET/PREFIX, that each new backup of --backup-dir is copied to; " +
		"credentials come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, " +
		"else from the profile AWS_PROFILE in ~/.aws (keys, SSO or credential_process)"},
	{scope: scopeStart, name: "config", value: "FILE", def: "", usage: "configuration file (YAML)", noFile: true},
	{scope: scopeStart, name: "token-file", value: "FILE", def: "", usage: "file with the bot's Discord token (else BOTNODE_TOKEN, else DISCORD_TOKEN)"},
	{scope: scopeStart, name: "builtin", value: "none|ping", def: "none", usage: "what a program without handlers runs: ping answers \"!ping X\" with \"pong X\"", words: []string{"none", "ping"}},
	{scope: scopeStart | scopeRun, name: "standby", def: false, usage: "keep a second copy of the worker ready " +
		"elsewhere, with its listeners muted, which takes over at once"},
	{scope: scopeStart | scopeRun, name: "worker-exclusive", def: false, usage: "never run two copies of the " +
		"worker at once, for a program that holds a port or a locked file; a deploy then has a pause"},
	{scope: scopeStart | scopeRun, name: "worker-start-timeout", value: "DURATION", def: worker.DefaultStartTimeout,
		usage: "how long a copy of the worker may take to get ready"},
	{scope: scopeStart | scopeRun, name: "worker-event-timeout", value: "DURATION", def: worker.DefaultEventTimeout,
		usage: "how long the worker's listeners may take, before their event counts as finished"},
	{scope: scopeStart | scopeRun, name: "worker-drain-timeout", value: "DURATION", def: worker.DefaultDrainTimeout,
		usage: "how long a copy of the worker that is replaced may take to finish its events"},
	{scope: scopeStart | scopeRun, name: "log-level", value: "LEVEL", def: "info",
		usage: "debug, info, warn or error", words: []string{"debug", "info", "warn", "error"}},
	{scope: scopeStart | scopeRun, name: "log-format", value: "json|console", def: "json",
		usage: "form of the log on standard error", words: []string{"json", "console"}},
	{scope: scopeStart, name: "insecure", def: false, usage: "allow open ports beyond loopback: no TLS between nodes, no token for the admin API"},

	{scope: scopeRun, name: "proxy", value: "HOST:PORT,...", def: []string(nil), usage: "the proxy of each node, " +
		"not a balancer; with TLS unless it is on loopback, or as https:// or http:// before it says"},
	{scope: scopeRun, name: "proxy-ca", value: "FILE", def: "", usage: "certificates (PEM) of the authorities " +
		"that have signed the proxies' certificates (default: the system's)"},
	{scope: scopeRun, name: "client-key-file", value: "FILE", def: "", usage: "file with a client key that has " +
		"the rights events, rest and catchup (else BOTNODE_CLIENT_KEY)"},
	{scope: scopeRun, name: "worker-name", value: "NAME", def: "", usage: "what the status calls this place " +
		"(default: the host's name)"},

	{scope: scopeSeed, name: "discord-api", value: "URL", def: "https://discord.com/api/v10", usage: "Discord's REST API"},
	{scope: scopeSeed, name: "shards", value: "auto|N|LO-HI/N|manual", def: "auto", usage: "which shards the cluster runs: LO-HI/N is a part of N, manual none but those that botnode shard connect connects"},
	{scope: scopeSeed, name: "intents", value: "NAME,...", def: "", usage: "gateway intents (default: what the program asks for, else \"default\")"},
	{scope: scopeSeed, name: "placement", value: "POLICY", def: "spread", usage: "spread, or prefer:joe,mike+robert: on joe, else on mike and robert, else on the others"},
	{scope: scopeSeed, name: "failback", def: false, usage: "give shards back to a preferred node once it is stable"},
	{scope: scopeSeed, name: "failback-after", value: "DURATION", def: "10s", usage: "how long that node must have been up before, without a break"},
}

// env returns the name of the flag's environment variable.
func (d flagDef) env() string {
	return variablePrefix + strings.ToUpper(strings.ReplaceAll(d.name, "-", "_"))
}

// key returns the flag's key in the file.
func (d flagDef) key() string { return strings.ReplaceAll(d.name, "-", "_") }

// flags returns the rows of scopes.
func flags(scopes ...scope) []flagDef {
	var out []flagDef
	for _, d := range flagTable {
		if slices.ContainsFunc(scopes, func(s scope) bool { return s&d.scope != 0 }) {
			out = append(out, d)
		}
	}
	return out
}

// addFlags adds the flags of scopes to a set.
func addFlags(fs *pflag.FlagSet, scopes ...scope) {
	for _, d := range flags(scopes...) {
		switch def := d.def.(type) {
		case string:
			fs.String(d.name, def, d.usage)
		case bool:
			fs.Var(&truthValue{def}, d.name, d.usage)
			fs.Lookup(d.name).NoOptDefVal = "true"
		case int:
			fs.Var(&countValue{def}, d.name, d.usage)
		case time.Duration:
			fs.Duration(d.name, def, d.usage)
			spelling(fs.Lookup(d.name)) // while its type still says what it is
		case mebibytes:
			fs.Var(&def, d.name, d.usage)
		case []string:
			fs.StringSlice(d.name, def, d.usage)
		}
		if f := fs.Lookup(d.name); d.value != "" {
			f.Value = named{f.Value, d.value}
			f.DefValue = strings.TrimSuffix(f.DefValue, "[]") // don't show an empty list as a default
			spelling(f)
		}
	}
}

// named gives a flag's value its own placeholder in help texts.
type named struct {
	pflag.Value
	name string
}

// Type implements pflag.Value.
func (n named) Type() string { return n.name }

// countValue parses a number as people write it; pflag would read 010 as octal.
type countValue struct{ n int }

func (v *countValue) String() string { return strconv.Itoa(v.n) }
func (v *countValue) Type() string   { return "int" }

func (v *countValue) Set(text string) (err error) {
	v.n, err = typed.Int(text)
	return err
}

// mebibytes is a size in bytes, whose text counts MiB unless it has a unit.
type mebibytes int64

func (v mebibytes) Type() string { return "size" }

func (v mebibytes) String() string {
	if v%(1<<20) != 0 {
		return fmt.Sprintf("%dB", int64(v))
	}
	return strconv.FormatInt(int64(v>>20), 10)
}

func (v *mebibytes) Set(text string) error {
	n, err := typed.Size(text, 1<<20)
	*v = mebibytes(n)
	return err
}

// size returns a flag of type mebibytes, in bytes.
func size(fs *pflag.FlagSet, name string) int64 {
	n, _ := typed.Size(text(fs, name), 1<<20) // pflag has parsed it
	return n
}

// truthValue is a boolean flag that also accepts yes and on.
type truthValue struct{ yes bool }

func (v *truthValue) String() string { return strconv.FormatBool(v.yes) }
func (v *truthValue) Type() string   { return "bool" }

func (v *truthValue) Set(text string) (err error) {
	v.yes, err = typed.Truth(text)
	return err
}

func text(fs *pflag.FlagSet, name string) string { return fs.Lookup(name).Value.String() }

func truth(fs *pflag.FlagSet, name string) bool { return text(fs, name) == "true" }

func count(fs *pflag.FlagSet, name string) int {
	n, _ := strconv.Atoi(text(fs, name)) // pflag has parsed it
	return n
}

// list returns a list flag's words, without empty ones.
func list(fs *pflag.FlagSet, name string) []string {
	n, _ := fs.Lookup(name).Value.(named)
	v, ok := n.Value.(pflag.SliceValue)
	if !ok {
		return nil
	}
	return slices.DeleteFunc(v.GetSlice(), func(s string) bool { return strings.TrimSpace(s) == "" })
}

// startFlags returns a set of start's flags, to check values with.
func startFlags() *pflag.FlagSet {
	fs := pflag.NewFlagSet("start", pflag.ContinueOnError)
	addFlags(fs, scopeStart, scopeSeed)
	return fs
}
