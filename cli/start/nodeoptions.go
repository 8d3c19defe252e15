package start

import (
	"cmp"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/pflag"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/backup"
)

// maxClusterName is as many bytes as fit into the console's header.
const maxClusterName = 64

// maxCount bounds weights and limits of a node.
const maxCount = 1_000_000

// nodeOptions reads the flags that are the node's own.
func (a *Starter) nodeOptions(fs *pflag.FlagSet) (node.Options, error) {
	o := node.Options{
		ID: input.Text(fs, "id"), DataDir: input.Text(fs, "data-dir"),
		LogStore:    store.Kind(input.Text(fs, "log-store")),
		ClusterAddr: input.Text(fs, "cluster-addr"), AdvertiseAddr: input.Text(fs, "advertise-addr"),
		Bootstrap: input.BoolFlag(fs, "bootstrap"), Join: input.List(fs, "join"),
		BootstrapExpect: input.Count(fs, "bootstrap-expect"),
		SyncNodes:       input.List(fs, "sync-nodes"), Insecure: input.BoolFlag(fs, "insecure"),
		ClusterTLS:  input.BoolFlag(fs, "cluster-tls"),
		Version:     cmp.Or(input.Text(fs, "deployed-as"), a.Options.Version),
		RenewSilent: input.BoolFlag(fs, "renew-silent"), RequireIntents: input.BoolFlag(fs, "require-intents"),
		NoRoutePauses: !input.BoolFlag(fs, "pause-routes"), ClusterName: input.Text(fs, "cluster-name"),
		TracingEnv: func(name string) string {
			value, _ := a.Env(name)
			return value
		},
	}
	for _, name := range input.List(fs, "secret-env") {
		if strings.Contains(name, "=") { // the error doesn't quote it, since it has the secret
			return o, terminal.Usagef("--secret-env takes the names of variables, without their values")
		}
		value, _ := a.Env(name)
		o.Variables = append(o.Variables, name+"="+value)
	}
	if strings.ContainsFunc(input.Text(fs, "deployed-as"), unicode.IsSpace) {
		return o, terminal.Usagef("--deployed-as must be one word")
	}
	if len(o.ClusterName) > maxClusterName || strings.ContainsFunc(o.ClusterName, unicode.IsControl) {
		return o, terminal.Usagef("--cluster-name must be a single line of at most %d bytes", maxClusterName)
	}
	var err error
	if o.SyncTimeout, err = time.ParseDuration(input.Text(fs, "sync-timeout")); err != nil || o.SyncTimeout < 0 {
		return o, terminal.Usagef(
			"--sync-timeout: invalid duration %q: must be 0s or more", input.Text(fs, "sync-timeout"))
	}
	o.Backup = backup.Schedule{Dir: input.Text(fs, "backup-dir"), Keep: input.Count(fs, "backup-keep")}
	o.Backup.Daily = input.BoolFlag(fs, "backup-daily")
	if o.Backup.Every, err = time.ParseDuration(input.Text(fs, "backup-every")); err != nil ||
		o.Backup.Every < time.Second {
		return o, terminal.Usagef(
			"--backup-every: invalid duration %q: must be at least 1s", input.Text(fs, "backup-every"))
	}
	if o.Backup.Daily && o.Backup.Dir == "" {
		return o, terminal.Usagef("--backup-daily needs --backup-dir")
	}
	if o.Backup.Keep < 0 {
		return o, terminal.Usagef("--backup-keep must not be negative; 0 keeps all backups")
	}
	for name, to := range map[string]*uint32{"weight": &o.Weight, "max-shards": &o.MaxShards} {
		n := input.Count(fs, name)
		if n < 0 || n > maxCount {
			return o, terminal.Usagef("--%s must be between 0 and %d", name, maxCount)
		}
		*to = uint32(n)
	}
	if o.MaxBacklog, err = maxBacklog(input.Size(fs, "max-backlog")); err != nil {
		return o, err
	}
	if o.HandlerDrainTimeout, err = handlerDrainTimeout(input.Text(fs, "handler-drain-timeout")); err != nil {
		return o, err
	}
	if o.Stories, err = storyLimits(fs); err != nil {
		return o, err
	}
	if o.Logs, err = logLimits(fs); err != nil {
		return o, err
	}
	if o.HoldRules, err = heldRules(input.Count(fs, "hold-rules")); err != nil {
		return o, err
	}
	o.HoldBots = input.BoolFlag(fs, "hold-bots")
	if o.HoldBots {
		if err := checkHoldBots(&o); err != nil {
			return o, err
		}
	}
	if !slices.Contains(store.Kinds, o.LogStore) {
		return o, terminal.Usagef("--log-store: invalid value %q: must be wal or bolt", o.LogStore)
	}
	for _, id := range o.SyncNodes {
		if !membership.ValidID(id) {
			return o, terminal.Usagef("--sync-nodes: invalid node ID %q", id)
		}
	}
	o.DataDir = a.Env.DataDir(o.DataDir)
	if o.DataDir, err = filepath.Abs(o.DataDir); err != nil {
		return o, &terminal.UsageError{Err: err}
	}
	if st, err := os.Stat(o.DataDir); err == nil && !st.IsDir() {
		return o, terminal.Usagef("--data-dir: %s is not a directory", o.DataDir)
	}
	if o.ID, err = nodeID(o.ID, o.DataDir); err != nil {
		return o, err
	}
	o.FoundingPause = foundingPause(o.ClusterAddr)
	return o, checkAddrs(fs, o)
}

// nodeID returns the given id, else the id stored in the data directory, else the host's short name. The
// stored id comes first because a host may be renamed, and a container gets a new name each time.
func nodeID(given, dir string) (string, error) {
	if given != "" {
		if !membership.ValidID(given) {
			return "", terminal.Usagef("--id: %q: %w", given, membership.ErrBadID)
		}
		return given, nil
	}
	if id := membership.NodeOf(dir); id != "" {
		return id, nil
	}
	host, err := os.Hostname()
	if err != nil {
		return "", terminal.Usagef("can't determine the host name: set --id (%w)", err)
	}
	short, _, _ := strings.Cut(host, ".")
	if !membership.ValidID(short) {
		return "", terminal.Usagef("can't use host name %q as the node ID: set --id (%w)", short, membership.ErrBadID)
	}
	return short, nil
}

// minBacklog is the smallest allowed backlog limit, in MiB: events come in batches, and one event
// may have several MiB.
const minBacklog = 16

// handlerDrainTimeout parses --handler-drain-timeout. The upper limit is how long the leader lets a shard's previous
// owner finish its events; waiting any longer would be useless.
func handlerDrainTimeout(given string) (time.Duration, error) {
	d, err := time.ParseDuration(given)
	if err != nil || d < 0 || d > 15*time.Minute {
		return 0, terminal.Usagef("--handler-drain-timeout: invalid duration %q: must be between 0s and 15m", given)
	}
	return max(d, 1), nil // at least 1 ns, because 0 would select the node's default
}

// maxBacklog checks the value of --max-backlog, where 0 means no limit.
func maxBacklog(bytes int64) (int64, error) {
	inRange := bytes >= minBacklog<<20 && bytes <= maxCount<<20
	if bytes != 0 && !inRange {
		return 0, terminal.Usagef(
			"--max-backlog must be between %d and %d MiB, or 0 for no limit", minBacklog, maxCount)
	}
	return bytes, nil
}

// checkAddr validates an address to listen on or to dial.
func checkAddr(flag, addr string, dialled bool) error {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return terminal.Usagef("%s: %q is not HOST:PORT", flag, addr)
	}
	n, err := net.LookupPort("tcp", port)
	dialsPortZero := dialled && n == 0 // only a listener can leave the port to the system
	if err != nil || dialsPortZero {
		return terminal.Usagef("%s: %q: the port must be a number from 1 to 65535", flag, addr)
	}
	if dialled && host == "" {
		return terminal.Usagef("%s: %q: the host is missing", flag, addr)
	}
	return nil
}

func checkAddrs(fs *pflag.FlagSet, o node.Options) error {
	for _, name := range []string{"cluster-addr", "http-addr", "metrics-addr"} {
		if addr := input.Text(fs, name); addr != "" || name != "metrics-addr" {
			if err := checkAddr("--"+name, addr, false); err != nil {
				return err
			}
		}
	}
	if o.AdvertiseAddr != "" {
		host, _, err := net.SplitHostPort(o.AdvertiseAddr)
		hostOnly := err != nil && !strings.Contains(o.AdvertiseAddr, ":") // the port is then that of --cluster-addr
		hostAndPort := checkAddr("--advertise-addr", o.AdvertiseAddr, false) == nil && host != ""
		if !hostOnly && !hostAndPort {
			return terminal.Usagef("--advertise-addr: invalid address %q: must be HOST:PORT or HOST", o.AdvertiseAddr)
		}
	} else if host, _, _ := net.SplitHostPort(o.ClusterAddr); host == "" || net.ParseIP(host).IsUnspecified() {
		return terminal.Usagef("--cluster-addr %s listens on all interfaces: set --advertise-addr to the address that "+
			"other nodes should dial", o.ClusterAddr)
	}
	for _, peer := range o.Join {
		if err := checkAddr("--join", peer, true); err != nil {
			return err
		}
	}
	isOther := func(peer string) bool { return peer != o.ClusterAddr && peer != o.AdvertiseAddr }
	switch {
	case o.Bootstrap && len(o.Join) > 0:
		return terminal.Usagef("--bootstrap and --join are mutually exclusive: bootstrap one node, " +
			"and join the others to it")
	case o.BootstrapExpect == 0 && len(o.Join) > 0 && !slices.ContainsFunc(o.Join, isOther):
		return terminal.Usagef("--join lists only this node's own address: add another node of the cluster, " +
			"or create a cluster with --bootstrap")
	case o.BootstrapExpect < 0:
		return terminal.Usagef("--bootstrap-expect must not be negative")
	case o.BootstrapExpect > 0 && len(o.Join) == 0:
		return terminal.Usagef("--bootstrap-expect requires --join with the addresses of the nodes to wait for")
	}
	return nil
}

// checkHoldBots refuses settings with which --hold-bots would hold nothing.
func checkHoldBots(o *node.Options) error {
	if !o.Bootstrap {
		return terminal.Usagef("--hold-bots needs --bootstrap: set it only on the node that creates the cluster; " +
			"it then applies to all nodes")
	}
	return nil
}

// heldRules checks the value of --hold-rules. A value below fsm.OldestRules is accepted, since hosts keep the setting
// of an earlier upgrade.
func heldRules(n int) (uint64, error) {
	if n < 0 || n > fsm.KnownRules {
		return 0, terminal.Usagef("--hold-rules must be between %d and %d, not %d: set it to the data format "+
			"(rules version) of the release that you may roll back to, or to 0 to turn it off",
			fsm.OldestRules, fsm.KnownRules, n)
	}
	return uint64(n), nil
}
