//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/netlab"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// cluster is real nodes, or one process of a library's bot, and a simulator in this process.
type cluster struct {
	sim       *sim.Server
	dir       string
	nodes     []*proc
	net       *netlab.Lab // nil on loopback
	bin       string      // of the nodes
	library   bool
	hasWorker bool
	begun     time.Time // when a library's bot was started
}

// program is what the nodes of a cluster run.
type program struct {
	bin   string // built from pkg if it is ""
	pkg   string
	args  []string // for `start`
	env   []string
	dir   string // the working directory, "" for the bench's
	nodes int    // 0 for three
	// wrapper is a command that runs each node, or nil.
	wrapper []string
	// apart gives each node a host of its own, in a network that can be slowed and cut.
	apart bool
	// hasHomes gives each node an empty working directory of its own, in place of dir.
	hasHomes bool
}

// Settings of all clusters.
var (
	// clusterTLS has all nodes speak TLS to each other.
	clusterTLS bool
	// setting is a KEY=VALUE of the bot's configuration, or "".
	setting string
)

// stock is the stock binary with one of its built-in bots.
func stock(bin, builtin string) program {
	return program{bin: bin, pkg: "./cmd/botnode", args: []string{"--builtin", builtin}}
}

// ids are the names of the nodes.
func (p *program) ids() []string {
	ids := []string{"joe", "mike", "robert"}
	if p.nodes > 0 {
		ids = ids[:p.nodes]
	}
	return ids
}

// newCluster starts the simulator and the nodes, and waits until all shards are ready.
func newCluster(ctx context.Context, p program, o sim.Options) (*cluster, error) {
	dir, err := os.MkdirTemp(scratch, "cluster-")
	if err != nil {
		return nil, err
	}
	c := &cluster{dir: dir, hasWorker: slices.Contains(p.args, "--")}
	if p.apart {
		if c.net, err = newNetwork(&o); err != nil {
			return nil, err
		}
	}
	c.sim = sim.New(o)
	if err := c.start(ctx, p); err != nil {
		err = fmt.Errorf("%w\n%s", err, c.logs())
		c.close()
		return nil, err
	}
	return c, nil
}

func (c *cluster) start(ctx context.Context, what program) (err error) {
	c.bin = what.bin
	if c.bin == "" {
		if c.bin, err = build(ctx, ".", what.pkg); err != nil {
			return err
		}
	}
	if err := c.sim.Start(); err != nil {
		return err
	}
	// One after the other, so that the first has a cluster to join.
	for _, id := range what.ids() {
		if err := c.add(ctx, id, what); err != nil {
			return fmt.Errorf("%s did not join: %w", id, err)
		}
	}
	if err := c.until(ctx, longestLoad, c.healthy); err != nil {
		return fmt.Errorf("the cluster isn't healthy: %w", err)
	}
	if setting == "" {
		return nil
	}
	return c.set(ctx, setting)
}

// add starts a node, and waits until it is a member.
func (c *cluster) add(ctx context.Context, id string, what program) error {
	p := &proc{id: id, dir: filepath.Join(c.dir, id)}
	joining, err := c.joining(ctx)
	if err := errors.Join(err, c.place(p)); err != nil {
		return err
	}
	args := []string{
		c.bin, "start", "--id", id, "--data-dir", p.dir, "--cluster-addr", p.addr, "--http-addr", p.http,
		"--discord-api", c.sim.APIURL(), "--intents", fmt.Sprint(int(intents)), "--log-level", "warn",
	}
	args = slices.Concat(what.wrapper, args, joining, what.args)
	o := &p.options
	o.Path = args[0]
	o.Args = args[1:]
	o.Dir = what.dir
	if what.hasHomes {
		if o.Dir, err = os.MkdirTemp(c.dir, "home-"); err != nil {
			return err
		}
	}
	o.Log = p.dir + ".log"
	o.Env = slices.Concat(os.Environ(), c.discordEnv(), []string{"BOTNODE_TOKEN=" + c.sim.Token()}, what.env)
	if err := p.start(); err != nil {
		return err
	}
	c.nodes = append(c.nodes, p)
	return c.until(ctx, time.Minute, func() bool { return len(c.status(p).Nodes) == len(c.nodes) })
}

// discordEnv tells a library's bot where the simulator is.
func (c *cluster) discordEnv() []string {
	env := []string{"API=" + strings.TrimSuffix(c.sim.APIURL(), "/v10"), "TOKEN=" + c.sim.Token()}
	if strings.HasPrefix(c.sim.APIURL(), "https:") {
		env = append(env, "SSL_CERT_FILE="+rootsFile(), "NODE_EXTRA_CA_CERTS="+rootsFile())
	}
	return env
}

// joining returns the flags with which the next node comes into the cluster.
func (c *cluster) joining(ctx context.Context) ([]string, error) {
	var flags []string
	if clusterTLS {
		flags = append(flags, "--cluster-tls")
	} else if c.net != nil {
		flags = append(flags, "--insecure") // as on loopback: nothing else reaches that network
	}
	if len(c.nodes) == 0 {
		return append(flags, "--bootstrap"), nil
	}
	flags = append(flags, "--join", c.nodes[0].addr)
	if !clusterTLS {
		return flags, nil
	}
	var token string
	var err error
	made := c.until(ctx, 20*time.Second, func() bool { // once the first node leads
		token, err = c.command(ctx, "join-token", "create")
		return err == nil
	})
	if made != nil {
		return nil, fmt.Errorf("no join token: %w", errors.Join(made, err))
	}
	file := filepath.Join(c.dir, "join-token")
	return append(flags, "--join-token-file", file), os.WriteFile(file, []byte(token), 0o600)
}

// command runs a command of botnode against the first node, and returns its output.
func (c *cluster) command(ctx context.Context, args ...string) (string, error) {
	o := c.nodes[0].options
	o.Path = c.bin
	o.Args = append(args, "--http", "http://"+c.nodes[0].http)
	res, err := testproc.Run(ctx, o)
	if err == nil && res.Code != 0 {
		err = fmt.Errorf("botnode %s: %s", strings.Join(args, " "), strings.TrimSpace(res.Stderr))
	}
	return res.Stdout, err
}

// set changes a KEY=VALUE of the bot's configuration.
func (c *cluster) set(ctx context.Context, keyValue string) error {
	_, err := c.command(ctx, "config", "set", keyValue)
	return err
}

// logs returns the end of what each process has written.
func (c *cluster) logs() string {
	const most = 1500
	var all strings.Builder
	for _, p := range c.nodes {
		log := p.Log()
		fmt.Fprintf(&all, "%s: %s\n", p.id, log[max(0, len(log)-most):])
	}
	return all.String()
}

func (c *cluster) close() {
	for _, p := range c.nodes {
		if p.Proc != nil {
			p.Close()
		}
	}
	c.sim.Close()
	if c.net != nil {
		c.net.Close()
	}
	_ = os.RemoveAll(c.dir)
}

// status is the part of GET /v1/status that a measurement needs.
type status struct {
	Health string
	Stale  bool
	Leader *struct{ ID string }
	Nodes  []struct{ ID string }
	Bots   []struct {
		Unacked int
		Worker  *workerStatus
	}
	Shards []struct {
		ID    int
		Owner string
		Seq   int64
	}
}

type workerStatus struct {
	State, Node                            string
	Crashes, Lost, Unfinished, Interrupted int
}

// workerStatus returns what the first node that answers says of the worker.
func (c *cluster) workerStatus() workerStatus {
	for _, p := range c.nodes {
		if bots := c.status(p).Bots; len(bots) > 0 && bots[0].Worker != nil {
			return *bots[0].Worker
		}
	}
	return workerStatus{}
}

func (c *cluster) status(p *proc) (st status) {
	c.get(p, "/v1/status?shards=all", &st)
	return st
}

// get decodes a node's answer into into. If the node doesn't answer, into stays as it is, and the caller goes on
// waiting.
func (c *cluster) get(p *proc, path string, into any) {
	if body, err := p.ask(2*time.Second, http.MethodGet, path, ""); err == nil {
		_ = json.Unmarshal(body, into)
	}
}

func (c *cluster) post(p *proc, path, body string) error {
	_, err := p.ask(20*time.Second, http.MethodPost, path, body)
	return err
}

// leader returns the node that leads, or the first if none does.
func (c *cluster) leader() *proc {
	leader := c.status(c.nodes[0]).Leader
	return c.nodes[max(0, slices.IndexFunc(c.nodes, func(p *proc) bool { return leader != nil && p.id == leader.ID }))]
}

// healthy reports whether each node knows all others, and finds nothing wrong. A node that has just joined does
// nothing before a leader has answered it.
func (c *cluster) healthy() bool {
	for _, p := range c.nodes {
		if st := c.status(p); st.Health != "ok" || len(st.Nodes) != len(c.nodes) || st.Stale {
			return false
		}
	}
	return true
}

// caughtUp reports whether every guild has come, and a node has applied all that was sent.
func (c *cluster) caughtUp(p *proc) bool { return c.hasApplied(p, c.sim.LiveSessions()) }

// hasApplied is like caughtUp for the sessions as they were at an earlier time.
func (c *cluster) hasApplied(p *proc, live []sim.SessionState) bool {
	seq := make(map[int]int64)
	for _, sh := range c.status(p).Shards {
		seq[sh.ID] = sh.Seq
	}
	for _, s := range live {
		if s.Pending > 0 || s.Seq == 0 || seq[int(s.Shard[0])] < s.Seq {
			return false
		}
	}
	return len(live) == len(seq) && len(live) > 0
}

func (c *cluster) until(ctx context.Context, limit time.Duration, ok func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	// A long wait asks less often, so that its requests take no CPU time from what it waits for.
	for begun := time.Now(); !ok(); {
		if err := pause(ctx, max(20*time.Millisecond, time.Since(begun)/200)); err != nil {
			return err
		}
	}
	return nil
}

// cpu returns the CPU time that the cluster's processes have used together, without those that they have started.
func (c *cluster) cpu() (total time.Duration) {
	for _, p := range c.nodes {
		total += cpuOf(p.PID())
	}
	return total
}
