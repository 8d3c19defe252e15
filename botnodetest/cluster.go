package botnodetest

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/interactions"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// Cluster is a bot running on its nodes, together with the simulated Discord. Call its methods only
// from the test's goroutine.
type Cluster struct {
	t    testing.TB
	o    options
	lab  *lab.Lab
	logs *logBuffer

	begun    time.Time
	channels []sim.ID // the channels that the test has created with Channel
	// unregistered is set while the bot has commands that Discord may not know yet.
	unregistered atomic.Bool

	mu       sync.Mutex   // guards what follows
	shown    []*answer    // what the bot has shown, decoded from the ledger so far
	taken    map[int]bool // the indexes in shown of the answers that are taken
	steps    []line
	reported bool
	failed   []string // fatal errors of nodes
	dead     int      // number of dead letters that DeadLetters has returned

	lastInteraction map[sim.ID]*sim.Interacted // by user
}

// Start starts a cluster and waits until the bot is connected and has handled Discord's initial
// events. bot builds one node's instance of the bot; it is called for each node, and again for each
// Restart. The cluster stops when the test ends.
func Start(t testing.TB, bot func() *botnode.Bot, opts ...Option) *Cluster {
	t.Helper()
	c := &Cluster{t: t, o: collect(opts), begun: time.Now(), taken: make(map[int]bool)}
	c.logs = &logBuffer{all: os.Getenv(wholeLog) != ""}
	o := lab.Options{
		Discord: c.o.world(), Version: botnode.Version, Logger: c.logs.logger, Fatal: c.fatal,
		Program: func(string) node.Program {
			p := botnode.Program(bot())
			c.unregistered.Store(len(p.Commands) > 0)
			return p.Program
		},
		// Commit each event at once. A test sends one thing after the other, so waiting to fill a batch would only slow
		// it down.
		Tune: func(_ string, o *node.Options) { o.Bots[0].Seed.EventDelayMS = new(int64(0)) },
	}
	// Stalls of the machine don't count toward an interaction's age, unless the test is about late answers. Such a test
	// sets the time for an answer to Discord's real three seconds, or less.
	o.ExcuseStalls = o.Discord.AckWindow == 0 || o.Discord.AckWindow > interactions.AnswerWindow
	if c.o.disk {
		o.Dir = t.TempDir()
	}
	var err error
	if c.lab, err = lab.New(o); err != nil {
		t.Fatalf("botnodetest: can't start the simulated Discord: %v", err)
	}
	t.Cleanup(c.end)
	ctx, cancel := c.deadline()
	defer cancel()
	for i := range c.o.nodes {
		id := fmt.Sprintf("node%d", i+1)
		if err := c.lab.Add(ctx, id); err != nil {
			c.fail("%s failed to start: %v", id, err)
		}
	}
	c.Settle()
	return c
}

// end stops everything, and logs the report if the test has failed.
func (c *Cluster) end() {
	c.t.Helper()
	c.mu.Lock()
	shown := c.reported
	c.mu.Unlock()
	if c.t.Failed() && !shown {
		c.t.Log(c.report())
	}
	if letters := c.deadLetters(); !c.t.Failed() && len(letters) > c.dead {
		c.t.Errorf("botnodetest: handlers failed and left dead letters: %s", strings.Join(letters[c.dead:], "; "))
	}
	if err := c.lab.Close(); err != nil {
		c.t.Errorf("botnodetest: stopping: %v", err)
	}
	for _, why := range c.failed { // no lock: all nodes have stopped
		c.t.Error(why)
	}
}

// fatal records a node's fatal error. It doesn't run on the test's goroutine.
func (c *Cluster) fatal(id string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failed = append(c.failed, fmt.Sprintf("botnodetest: fatal error on %s: %v", id, err))
}

// fail ends the test with a report.
func (c *Cluster) fail(format string, args ...any) {
	c.t.Helper()
	c.mu.Lock()
	c.reported = true
	c.mu.Unlock()
	c.t.Fatalf("%s\n%s", fmt.Sprintf(format, args...), c.report())
}

// Discord returns the simulated Discord. Its Ledger records the traffic, and its Inject method
// injects faults.
func (c *Cluster) Discord() *sim.Server { return c.lab.Discord() }

// Nodes returns the names of all nodes, dead or alive.
func (c *Cluster) Nodes() []string { return c.lab.Nodes() }

// Leader returns the name of the leader, once there is one.
func (c *Cluster) Leader() string {
	c.t.Helper()
	ctx, cancel := c.deadline()
	defer cancel()
	id, err := c.lab.WaitLeader(ctx)
	if err != nil {
		c.fail("waiting for a leader: %v", err)
	}
	return id
}

// Owner returns the name of the node that owns a shard, once every shard is
// connected.
func (c *Cluster) Owner(shard int) string {
	c.t.Helper()
	ctx, cancel := c.deadline()
	defer cancel()
	err := c.lab.WaitServing(ctx)
	id := ""
	if err == nil {
		id, err = c.lab.Owner(shard)
	}
	if err != nil || id == "" {
		c.fail("waiting for the owner of shard %d: %v", shard, err)
	}
	return id
}

// Kill ends a node at once, as kill -9 does: the node hands nothing over, and is cut off from its
// peers and from Discord.
func (c *Cluster) Kill(id string) {
	c.t.Helper()
	c.note("kill of " + id)
	if !c.lab.Kill(id) {
		c.fail("Kill: node %q is not running", id)
	}
}

// KillLeader kills the leader and returns its name.
func (c *Cluster) KillLeader() string {
	c.t.Helper()
	id := c.Leader()
	c.Kill(id)
	return id
}

// Stop stops a node gracefully, as SIGTERM does: the node first hands over its shards and its
// leadership.
func (c *Cluster) Stop(id string) {
	c.t.Helper()
	ctx, cancel := c.deadline()
	defer cancel()
	c.note("stop of " + id)
	if err := c.lab.Stop(ctx, id); err != nil {
		c.fail("stopping %s: %v", id, err)
	}
}

// Restart starts a killed or stopped node from its stored state. If a majority of the nodes is then up, it waits until
// the node has caught up.
func (c *Cluster) Restart(id string) {
	c.t.Helper()
	ctx, cancel := c.deadline()
	defer cancel()
	c.note("restart of " + id)
	if err := c.lab.Restart(ctx, id); err != nil {
		c.fail("restarting %s: %v", id, err)
	}
}

// MoveShard moves a shard to another node, as an operator or a drain does, and
// waits until it is connected there.
func (c *Cluster) MoveShard(shard int, to string) {
	c.t.Helper()
	ctx, cancel := c.deadline()
	defer cancel()
	c.Leader()
	c.note(fmt.Sprintf("move of shard %d to %s", shard, to))
	if err := c.lab.Move(ctx, shard, to); err != nil {
		c.fail("moving shard %d to %s: %v", shard, to, err)
	}
}

// Settle waits until every shard is connected, every event that Discord has sent is handled, and
// the handlers' writes are committed. It fails the test on a dead letter (an event whose handler
// failed its last attempt) that DeadLetters hasn't returned.
func (c *Cluster) Settle() {
	c.t.Helper()
	c.settle()
	if letters := c.deadLetters(); len(letters) > c.dead {
		c.fail("handlers failed and left dead letters: %s", strings.Join(letters[c.dead:], "; "))
	}
}

func (c *Cluster) settle() {
	c.t.Helper()
	ctx, cancel := c.deadline()
	defer cancel()
	if err := c.lab.WaitSettled(ctx); err != nil {
		c.fail("waiting for the bot to handle all events: %v", err)
	}
}

// DeadLetters waits like Settle and returns the events whose handlers failed their last attempt, with their errors. It
// is for tests that expect a handler to fail.
func (c *Cluster) DeadLetters() []string {
	c.t.Helper()
	c.settle()
	letters := c.deadLetters()
	c.dead = len(letters)
	return letters
}

func (c *Cluster) deadLetters() (letters []string) {
	_ = c.lab.View(func(b *fsm.Bot) { // fails only if no node is up
		for _, d := range b.DeadLetters() {
			letters = append(letters, d.Entry.Type+": "+d.Reason())
		}
	})
	return letters
}

// KV waits like Settle, and returns a key's value in the bot's replicated store, or "" if the key
// is missing.
func (c *Cluster) KV(key string) string {
	c.t.Helper()
	c.Settle()
	var item fsm.KVItem
	if err := c.lab.View(func(b *fsm.Bot) { item, _ = b.KVGet(key) }); err != nil {
		c.fail("reading key %q: %v", key, err)
	}
	return string(item.Value)
}

// PutKV writes a key of the bot's replicated store, as `botnode kv put` does.
func (c *Cluster) PutKV(key, value string) {
	c.t.Helper()
	ctx, cancel := c.deadline()
	defer cancel()
	if err := c.lab.PutKV(ctx, key, []byte(value)); err != nil {
		c.fail("writing key %q: %v", key, err)
	}
}
