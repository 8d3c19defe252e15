//go:build workers && linux

package workers

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// setup says what the nodes of a cluster run.
type setup struct {
	command []string // what follows "--"; none for nodes that only have a proxy
	flags   []string // of `botnode start`
	dir     string   // the working directory, if it isn't the site's
	env     []string
	standby bool
	oneHost bool // all nodes share the first host, and talk over loopback
}

// cluster is three nodes on a site.
type cluster struct {
	*site
	setup setup
	bin   string
	nodes []*node
	calls *recording // of all copies of the worker
	runs  int        // of client commands
	// supervisor is the process of `botnode run`, if the nodes have no command.
	supervisor *testproc.Proc
}

// node is a node, whose addresses and directory outlive its processes.
type node struct {
	id, addr, proxy string
	host            int
	args            []string
	admin           *api.Client
	proc            *testproc.Proc
}

// newCluster starts the nodes, and returns when they have joined.
func newCluster(s *site, o setup) *cluster {
	s.t.Helper()
	bin, err := botnode()
	must(s.t, err)
	c := &cluster{site: s, setup: o, bin: bin, calls: &recording{path: s.path("worker.calls")}}
	config := fmt.Appendf(nil, "bots: {default: {discord_api: %q, rest_per_second: %d}}\n",
		s.sim.APIURL(), rest.Unlimited)
	must(s.t, os.WriteFile(s.path("botnode.yaml"), config, 0o600))
	for i, id := range []string{"joe", "mike", "robert"} {
		n := c.newNode(i, id)
		c.nodes = append(c.nodes, n)
		c.start(n)
		if i == 0 {
			c.until("there is a join token", c.writeJoinToken)
		}
		c.until(id+" has joined", func() error { return c.joined(n) })
	}
	return c
}

func (c *cluster) newNode(i int, id string) *node {
	n := &node{id: id, host: i, proxy: fmt.Sprintf("127.0.0.1:%d", 7301+i)}
	if c.setup.oneHost {
		n.host = 0
	}
	host, httpAddr := c.net.Host(n.host), fmt.Sprintf("127.0.0.1:%d", 7201+i)
	n.addr = fmt.Sprintf("%s:%d", host.Addr, 7101+i)
	transport := &http.Transport{DialContext: host.DialContext}
	c.t.Cleanup(transport.CloseIdleConnections)
	client := &http.Client{Transport: transport, Timeout: 5 * time.Second}
	n.admin = &api.Client{BaseURL: "http://" + httpAddr, HTTP: client}

	n.args = append([]string{
		"start", "--id", id, "--data-dir", c.path(id), "--cluster-addr", n.addr, "--http-addr", httpAddr, "--cluster-tls",
		"--config", c.path("botnode.yaml"),
	}, c.setup.flags...)
	if c.setup.standby {
		n.args = append(n.args, "--standby")
	}
	if i == 0 {
		n.args = append(n.args, "--bootstrap")
	} else {
		n.args = append(n.args, "--join", c.nodes[0].addr, "--join-token-file", c.path("join-token"))
	}
	if c.setup.command == nil {
		n.args = append(n.args, "--proxy-addr", n.proxy)
	} else {
		n.args = slices.Concat(n.args, []string{"--"}, c.setup.command)
	}
	return n
}

func (c *cluster) writeJoinToken() error {
	token, err := c.nodes[0].admin.CreateJoinToken(c.t.Context(), 24*time.Hour)
	if err != nil {
		return err
	}
	return os.WriteFile(c.path("join-token"), []byte(token.Token), 0o600)
}

// start starts a node's process.
func (c *cluster) start(n *node) {
	c.t.Helper()
	env := append([]string{"DISCORD_TOKEN=" + c.sim.Token(), "CALLS=" + c.calls.path}, c.setup.env...)
	n.proc = c.spawn(n.id, n.host, testproc.Options{Path: c.bin, Args: n.args, Env: env, Dir: c.setup.dir})
}

// end sends nodes a signal at the same time, and waits until they have ended.
func (c *cluster) end(signal syscall.Signal, nodes ...*node) {
	c.t.Helper()
	for _, n := range nodes {
		must(c.t, n.proc.Signal(signal))
	}
	for _, n := range nodes {
		if code := c.exitCode(n.proc); code != 0 && signal == syscall.SIGTERM {
			c.t.Errorf("%s has ended with exit code %d after SIGTERM", n.id, code)
		}
	}
}

func (c *cluster) exitCode(p *testproc.Proc) int {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	code, err := p.Wait(ctx)
	must(c.t, err)
	return code
}

// run runs a client command at the first node.
func (c *cluster) run(args ...string) (output string, code int) {
	c.t.Helper()
	c.runs++
	n := c.nodes[0]
	p := c.spawn(fmt.Sprint("command-", c.runs), n.host, testproc.Options{
		Path: c.bin, Args: args, Env: []string{"BOTNODE_HTTP=" + n.admin.BaseURL},
	})
	code = c.exitCode(p)
	return p.Log(), code
}

// ok runs a client command that has to succeed.
func (c *cluster) ok(args ...string) string {
	c.t.Helper()
	output, code := c.run(args...)
	if code != 0 {
		c.t.Fatalf("botnode %q: exit code %d\n%s", args, code, output)
	}
	return output
}

func (c *cluster) status(n *node) (api.Status, error) {
	c.t.Helper()
	if !n.proc.Alive() {
		c.t.Fatalf("%s has ended by itself:\n%s", n.id, n.proc.Log())
	}
	return n.admin.Status(c.t.Context(), true)
}

// joined returns nil if a node follows a leader, and knows all nodes that were started so far.
func (c *cluster) joined(n *node) error {
	st, err := c.status(n)
	if err == nil && (len(st.Nodes) != len(c.nodes) || st.Leader == nil || st.Stale) {
		return fmt.Errorf("%d nodes, leader %v, stale %v", len(st.Nodes), st.Leader, st.Stale)
	}
	return err
}

// well returns nil if a worker is active, and no node sees a problem other than the crashes that the test has caused.
func (c *cluster) well() error {
	for _, n := range c.nodes {
		st, err := c.status(n)
		if err != nil {
			return err
		}
		troubled := slices.ContainsFunc(st.Problems, func(p api.Problem) bool { return p.Code != "worker_crashing" })
		active := slices.ContainsFunc(st.Bots, func(b api.Bot) bool {
			return b.Worker != nil && b.Worker.State == api.WorkerActive
		})
		if troubled || !active || st.Stale || st.Quorum.Have != len(c.nodes) {
			return fmt.Errorf("%s: active %t, quorum %+v, problems %+v", n.id, active, st.Quorum, st.Problems)
		}
	}
	return nil
}

// serving waits until the bot in testdata is ready, and the cluster gets all events that it asks for.
func (c *cluster) serving() {
	c.t.Helper()
	c.until("the worker is ready", func() error { return c.calls.has("ready", 0) })
	c.until("the cluster has the worker's intents", func() error {
		const members, content = 1 << 1, 1 << 15
		have := 0
		for _, s := range c.sim.LiveSessions() {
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

// worker returns what the first node says of the worker.
func (c *cluster) worker() (api.Worker, error) {
	return c.nodes[0].admin.Worker().Status(c.t.Context())
}

// awaitStandby waits until a standby is ready, if there is to be one.
func (c *cluster) awaitStandby() {
	c.t.Helper()
	c.until("a standby is ready", func() error {
		w, err := c.worker()
		ready := slices.ContainsFunc(w.Copies, func(c api.WorkerCopy) bool { return c.Standby && c.State == "ready" })
		if err == nil && c.setup.standby && !ready {
			return fmt.Errorf("the copies are %+v", w.Copies)
		}
		return err
	})
}
