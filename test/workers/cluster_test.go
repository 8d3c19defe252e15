//go:build workers && linux

package workers

import (
	"cmp"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// setup says what the nodes of a cluster run.
type setup struct {
	command []string // what follows "--"; none for nodes that only have a proxy
	flags   []string // of `botnode start`
	dir     string   // the working directory, if it isn't the site's
	env     []string
	standby bool
	oneNode bool
	oneHost bool // all nodes share the first host, and talk over loopback
	// homes gives each node a working directory of its own, which begins with the files of testdata that copied names.
	homes  bool
	copied []string
	// joesDisk is a folder on another disk, which gets joe's home.
	joesDisk string
}

var nodeFlags = flag.String("bot.flags", "", "flags of `botnode start` for all nodes, such as --worker-overlap")

// workerOverlap is the flag with which a new process starts beside the old one.
const workerOverlap = "--worker-overlap"

// replayAll is the flag for a test that counts messages across a restart, or whose subject is a backlog of them.
const replayAll = "--worker-replay=all"

var nodes = []string{"joe", "mike", "robert"}

// cluster is three nodes on a site.
type cluster struct {
	*site
	setup setup
	calls *recording // of all copies of the worker
	// supervisor is the process of `botnode run`, if the nodes have no command.
	supervisor      testcluster.Process
	supervisorFlags []string
}

// newCluster starts the nodes, and returns when they have joined.
func newCluster(s *site, o setup) *cluster {
	s.T.Helper()
	c := &cluster{site: s, setup: o, calls: &recording{path: s.path("worker.calls")}}
	perSecond := rest.Unlimited
	if s.hasRateLimits {
		// This is the default at discord.com. At any other address, the default applies only after a global 429.
		perSecond = globalLimit
	}
	c.Config = c.File("botnode.yaml",
		fmt.Sprintf("bots: {default: {discord_api: %q, rest_per_second: %d}}\n", s.Sim.APIURL(), perSecond))
	c.Token, c.Proxies = "", o.command == nil // the token is where the bot has always had it
	if o.dir != "" {
		c.System = testcluster.Real{Net: c.System.(testcluster.Real).Net, Dir: o.dir}
	}
	c.bootstrap()
	return c
}

func (c *cluster) replaysAll() bool { return slices.Contains(c.setup.flags, replayAll) }

func (c *cluster) bootstrap() {
	c.T.Helper()
	c.add("joe", "--bootstrap")
	if !c.setup.oneNode {
		c.join("joe", nodes[1:]...)
	}
}

// join starts nodes without data, which join a member.
func (c *cluster) join(member string, ids ...string) {
	c.T.Helper()
	token := filepath.Join(c.T.TempDir(), "join-token")
	wait.For(c.T, "there is a join token", func() error {
		res := c.CLI(member, "join-token", "create", "--ttl", "24h", "--out", token)
		return wait.That(res.Code == 0, "%s", res.Stderr)
	})
	for _, id := range ids {
		c.add(id, "--join", c.Nodes[member].Addr, "--join-token-file", token)
	}
}

// add starts a node, and waits until it follows a leader and knows all nodes that were started so far.
func (c *cluster) add(id string, joining ...string) {
	c.T.Helper()
	n := c.node(id)
	n.Args = slices.Concat(joining, []string{"--cluster-tls"}, c.setup.flags, strings.Fields(*nodeFlags))
	n.Env = append([]string{"DISCORD_TOKEN=" + c.Sim.Token(), "CALLS=" + c.calls.path}, c.setup.env...)
	if c.setup.standby {
		n.Args = append(n.Args, "--standby")
	}
	if c.setup.command != nil {
		n.Args = slices.Concat(n.Args, []string{"--"}, c.setup.command)
	}
	c.Launch(n)
	wait.For(c.T, id+" has joined", func() error {
		st, err := c.status(id)
		joined := len(st.Nodes) == len(c.Alive()) && st.Leader != nil && !st.Stale
		return cmp.Or(err, wait.That(joined, "%d nodes, leader %v, stale %v", len(st.Nodes), st.Leader, st.Stale))
	})
}

// node returns a node, which gets its machine at the first call.
func (c *cluster) node(id string) *testcluster.Node {
	c.T.Helper()
	if n := c.Nodes[id]; n != nil {
		return n
	}
	n := c.New(id)
	if c.setup.oneHost {
		n.Machine = c.Nodes["joe"].Machine
		n.Addr = c.Addr(n, true)
	}
	if c.setup.homes {
		if id == "joe" && c.setup.joesDisk != "" {
			n.Dir = filepath.Join(c.setup.joesDisk, id)
		}
		n.Home, n.Dir = n.Dir, filepath.Join(n.Dir, "botnode-data")
		c.wipe(id)
	}
	return n
}

// end sends nodes a signal at the same time, and waits until they have ended.
func (c *cluster) end(signal syscall.Signal, ids ...string) {
	c.T.Helper()
	for _, id := range ids {
		c.Signal(id, signal)
	}
	for _, id := range ids {
		if code := c.WaitExit(id); code != 0 && signal == syscall.SIGTERM {
			c.T.Errorf("%s has ended with exit code %d after SIGTERM", id, code)
		}
	}
}

func (c *cluster) launch(ids ...string) {
	c.T.Helper()
	for _, id := range ids {
		c.Launch(c.Nodes[id])
	}
}

// says returns nil if the output of a client command has a text.
func (c *cluster) says(text string, args ...string) error {
	res := c.CLI(c.living(), args...)
	return wait.That(strings.Contains(res.Stdout+res.Stderr, text), "no %q in:\n%s%s", text, res.Stdout, res.Stderr)
}

func (c *cluster) status(id string) (api.Status, error) {
	c.T.Helper()
	if p := c.Nodes[id].Proc; !p.Alive() {
		c.T.Fatalf("%s has ended by itself:\n%s", id, p.Log())
	}
	return c.StatusAt(id)
}

// well returns nil if a worker is active, and no node sees a problem that the test hasn't caused.
func (c *cluster) well() error {
	for _, id := range nodes {
		st, err := c.status(id)
		if err != nil {
			return err
		}
		troubled := slices.ContainsFunc(st.Problems, c.isUnexpected)
		active := slices.ContainsFunc(st.Bots, func(b api.Bot) bool {
			return b.Worker != nil && b.Worker.State == api.WorkerActive
		})
		if troubled || !active || st.Stale || st.Quorum.Have != len(nodes) {
			return fmt.Errorf("%s: active %t, quorum %+v, problems %+v", id, active, st.Quorum, st.Problems)
		}
	}
	return nil
}

func (c *cluster) isUnexpected(p api.Problem) bool {
	if p.Code == "worker_state_files" {
		return slices.Contains(c.setup.flags, "--files")
	}
	if p.Code == "worker_port_moved" { // a bot that was given a port takes it along when its node is killed
		return !slices.Contains(c.setup.env, "PORT=8080")
	}
	if p.Code == "rules_held" {
		return !slices.Contains(c.setup.flags, "--hold-rules")
	}
	return p.Code != "worker_crashing"
}

// serving waits until the bot in testdata is ready, and the cluster gets all events that it asks for.
func (c *cluster) serving() {
	c.T.Helper()
	wait.For(c.T, "the worker is ready", func() error { return c.calls.has("ready", 0) })
	wait.For(c.T, "the cluster has the worker's intents", func() error {
		const members, content = 1 << 1, 1 << 15
		have := 0
		for _, s := range c.Sim.LiveSessions() {
			if s.Shard[1] != shards || !s.Connected {
				continue
			}
			if s.Intents&members == 0 || s.Intents&content == 0 || s.Pending > 0 {
				return fmt.Errorf("session %+v", s)
			}
			have++
		}
		if have != shards {
			return fmt.Errorf("%d sessions", have)
		}
		return c.well()
	})
	c.awaitStandby()
}

// worker returns what a node says of the worker.
func (c *cluster) worker() (api.Worker, error) {
	return c.Client(c.living()).Worker().Status(c.T.Context())
}

// awaitStandby waits until a standby is ready, if there is to be one.
func (c *cluster) awaitStandby() {
	c.T.Helper()
	wait.For(c.T, "a standby is ready", func() error {
		w, err := c.worker()
		ready := slices.ContainsFunc(w.Copies, func(c api.WorkerCopy) bool { return c.Standby && c.State == "ready" })
		return cmp.Or(err, wait.That(ready || !c.setup.standby, "the copies are %+v", w.Copies))
	})
}
