package demo

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/network/freeport"
)

// node is one node of the demo and, while it runs, its process.
type node struct {
	id            string
	cluster, http string // addresses
	log           string
	proc          *process // nil while it doesn't run
}

// cluster is the three nodes, their folder and how to speak to them.
type cluster struct {
	program string
	dir     string
	http    *http.Client
	env     []string
	args    []string // arguments common to all nodes
	// bot holds the last arguments of a node's command line, which say which bot it runs. botShown is their short form
	// for the demo's output.
	bot      []string
	botShown string
	spawner  *spawner
	nodes    []*node
}

// newCluster creates the cluster's temporary folder and picks free addresses, but starts no node. The caller must call
// close.
func newCluster(program, discord, token string) (*cluster, error) {
	ids := []string{"joe", "mike", "robert"}
	ports := make([]string, 2*len(ids))
	for i := range ports {
		var err error
		if ports[i], err = freeport.Addr(); err != nil {
			return nil, err
		}
	}
	dir, err := os.MkdirTemp("", "botnode-demo-")
	if err != nil {
		return nil, err
	}
	c := &cluster{
		program: program, dir: dir, env: childEnv(os.Environ(), token), spawner: newSpawner(),
		args: []string{"start", "--discord-api", discord, "--log-format", "json"},
		bot:  []string{"--builtin", "ping"}, botShown: "--builtin ping",
		// No keep-alive: connections to a killed node would be stale.
		http: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}},
	}
	for i, id := range ids {
		c.nodes = append(c.nodes, &node{
			id: id, cluster: ports[2*i], http: ports[2*i+1], log: filepath.Join(dir, id+".log"),
		})
	}
	go c.spawner.run()
	return c, nil
}

// start starts a node's process.
func (c *cluster) start(n *node) error {
	args := slices.Concat(c.args, []string{
		"--id", n.id, "--data-dir", c.data(n), "--cluster-addr", n.cluster, "--http-addr", n.http,
	}, c.bot)
	p, err := startProcess(c.spawner, c.program, args, c.env, c.dir, n.log)
	if err != nil {
		return fmt.Errorf("can't start node %s: %w", n.id, err)
	}
	n.proc = p
	return nil
}

func (c *cluster) data(n *node) string { return filepath.Join(c.dir, n.id) }

// kill ends a node's process with SIGKILL.
func (c *cluster) kill(n *node) {
	n.proc.kill()
	n.proc = nil
}

// client speaks to a node as `botnode status`, `join` and `shard move` do.
func (c *cluster) client(n *node) *api.Client {
	return &api.Client{BaseURL: "http://" + n.http, HTTP: c.http}
}

// status asks a node for the state of the cluster.
func (c *cluster) status(ctx context.Context, n *node) (api.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	return c.client(n).Status(ctx, true)
}

// close kills what runs and removes the folder; with keep, the logs stay.
func (c *cluster) close(keep bool) error {
	for _, n := range c.nodes {
		if n.proc != nil {
			c.kill(n)
		}
	}
	c.spawner.close()
	if !keep {
		return os.RemoveAll(c.dir)
	}
	var errs []error
	for _, n := range c.nodes {
		errs = append(errs, os.RemoveAll(c.data(n)))
	}
	return errors.Join(errs...)
}

// alive returns an error if a node has ended by itself.
func (c *cluster) alive() error {
	for _, n := range c.nodes {
		if n.proc == nil {
			continue
		}
		if err := n.proc.ended(); err != nil {
			return fmt.Errorf("%s exited unexpectedly (%w); last log lines:\n%s", n.id, err, lastLines(n.log, 5))
		}
	}
	return nil
}

// byID finds a node.
func (c *cluster) byID(id string) *node {
	for _, n := range c.nodes {
		if n.id == id {
			return n
		}
	}
	return nil
}

// running lists the nodes that have a process.
func (c *cluster) running() []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n.proc == nil })
}

// pollEvery is how often waitStatus asks.
const pollEvery = 10 * time.Millisecond

// waitStatus polls a node until its status satisfies ok. It fails if a node exits or the context ends.
func (c *cluster) waitStatus(
	ctx context.Context, n *node, what string, ok func(*api.Status) bool,
) (api.Status, error) {
	for {
		st, err := c.status(ctx, n)
		if err == nil && ok(&st) {
			return st, nil
		}
		if dead := c.alive(); dead != nil {
			return st, dead
		}
		if cause := pause.For(ctx, pollEvery); cause != nil {
			return st, fmt.Errorf("gave up waiting for %s: %w (%s)", what, cause, describe(&st, err))
		}
	}
}

// describe says in a few words what is wrong with a cluster.
func describe(st *api.Status, err error) string {
	if err != nil {
		return err.Error()
	}
	parts := []string{fmt.Sprintf("node %s is %s, health %s", st.ID, st.State, st.Health)}
	for _, p := range st.Problems {
		parts = append(parts, p.Message)
	}
	for _, s := range st.Shards {
		if s.State != "ready" {
			parts = append(parts, fmt.Sprintf("shard %d is %s", s.ID, s.State))
		}
	}
	return strings.Join(parts, "; ")
}

// ready says whether all nodes vote and all shards are ready, and nothing is
// about to change.
func ready(st *api.Status, nodes, shards int) bool {
	if st.Health != "ok" || st.Leader == nil || len(st.Nodes) != nodes || len(st.Shards) != shards {
		return false
	}
	for _, n := range st.Nodes {
		if !n.Voter || !n.Alive {
			return false
		}
	}
	for _, s := range st.Shards {
		if s.State != "ready" {
			return false
		}
	}
	return true
}

// owned lists the shards of a node.
func owned(st *api.Status, id string) []int {
	var out []int
	for _, s := range st.Shards {
		if s.Owner == id {
			out = append(out, s.ID)
		}
	}
	return out
}

// even says whether every node has a shard.
func even(st *api.Status) bool {
	return !slices.ContainsFunc(st.Nodes, func(n api.Node) bool { return len(owned(st, n.ID)) == 0 })
}
