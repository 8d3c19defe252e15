package author

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// setup describes a cluster. The zero value is one node in memory.
type setup struct {
	nodes   int
	disk    bool
	discord sim.Options
	limits  bool // Discord has its rate limits
	tune    func(*node.Options)
}

// cluster is for tests that need what botnodetest hides: the nodes' options, status and log.
type cluster struct {
	*lab.Lab
	t      *testing.T
	ctx    context.Context
	sim    *sim.Server
	logs   *observer.ObservedLogs
	newBot func() *botnode.Bot // is called at each start of a node
	bot    *botnode.Bot        // of the node that has started last
}

// newCluster starts Discord, and no node.
func newCluster(t *testing.T, bot func() *botnode.Bot, s setup) *cluster {
	t.Helper()
	core, logs := observer.New(zap.InfoLevel)
	log := zap.New(zapcore.NewTee(core, zaptest.NewLogger(t, zaptest.Level(zap.WarnLevel)).Core()))
	c := &cluster{t: t, logs: logs, newBot: bot}
	o := lab.Options{
		Discord: s.discord, Version: botnode.Version,
		Logger: func(id string) *zap.Logger { return log.Named(id) },
		Program: func(string) node.Program {
			c.bot = c.newBot()
			return botnode.Program(c.bot).Program
		},
	}
	o.Discord.MaxConcurrency, o.Discord.ReplayBuffer = 16, -1
	if !s.limits {
		o.Discord.GlobalLimit, o.Discord.NoRouteLimits = -1, true
	}
	if s.disk {
		o.Dir = simtest.Dir(t)
	}
	if s.tune != nil {
		o.Tune = func(_ string, o *node.Options) { s.tune(o) }
	}
	c.Lab, c.ctx = labtest.New(t, o)
	c.sim = c.Discord()
	return c
}

// start starts joe, and then mike and robert if there are three nodes. It waits until the bot is connected.
func start(t *testing.T, bot func() *botnode.Bot, s setup) *cluster {
	t.Helper()
	c := newCluster(t, bot, s)
	c.add([]string{"joe", "mike", "robert"}[:max(1, s.nodes)]...)
	c.settle()
	return c
}

// just gives each start of a single node the same bot.
func just(b *botnode.Bot) func() *botnode.Bot { return func() *botnode.Bot { return b } }

func (c *cluster) add(ids ...string) {
	c.t.Helper()
	for _, id := range ids {
		must(c.t, c.Add(c.ctx, id))
	}
}

// restart kills a node if it is up, and starts it again.
func (c *cluster) restart(id string) {
	c.t.Helper()
	c.Kill(id)
	must(c.t, c.Restart(c.ctx, id))
}

func (c *cluster) settle() {
	c.t.Helper()
	must(c.t, c.WaitSettled(c.ctx))
}

// leader waits for a node that leads.
func (c *cluster) leader() (string, *node.Node) {
	c.t.Helper()
	return labtest.Leader(c.ctx, c.t, c.Lab)
}

// status is that of the first node that is up.
func (c *cluster) status() api.Status {
	c.t.Helper()
	st, err := c.Node(c.Living()[0]).Status(c.ctx)
	must(c.t, err)
	return st
}

// problem returns the status's problem with a code, or the zero value.
func (c *cluster) problem(code string) api.Problem {
	c.t.Helper()
	for _, p := range c.status().Problems {
		if p.Code == code {
			return p
		}
	}
	return api.Problem{}
}

// wantProblem waits for a problem with these parts in its message and its hint.
func (c *cluster) wantProblem(code string, message []string, hint string) {
	c.t.Helper()
	wait.For(c.t, "the status has "+code, func() error {
		p := c.problem(code)
		lacks := slices.ContainsFunc(message, func(part string) bool { return !strings.Contains(p.Message, part) })
		return wait.That(!lacks && strings.Contains(p.Hint, hint), "it has %+v", p)
	})
}

// warnings returns the lines of the log with a code, from the level of warnings on.
func (c *cluster) warnings(code string) *observer.ObservedLogs {
	return c.logs.FilterField(zap.String("code", code)).Filter(func(e observer.LoggedEntry) bool {
		return e.Level >= zap.WarnLevel
	})
}

// read returns what f finds in the bot's state.
func read[T any](c *cluster, f func(*fsm.Bot) T) (found T) {
	c.t.Helper()
	must(c.t, c.View(func(b *fsm.Bot) { found = f(b) }))
	return found
}

func (c *cluster) deadLetters() []*fsm.DeadLetter { return read(c, (*fsm.Bot).DeadLetters) }

// configure changes the bot's configuration, as an operator does.
func (c *cluster) configure(change func(*fsm.Config)) {
	c.t.Helper()
	_, n := c.leader()
	_, err := n.Change(c.ctx, func(s *fsm.State) (fsm.Command, error) {
		config := s.Bot("default").Config
		change(&config)
		raw, err := json.Marshal(config)
		return &fsm.Configure{Bot: "default", Rev: s.Bot("default").ConfigRev, Config: raw}, err
	})
	must(c.t, err)
}

func (c *cluster) say(m sim.Say) *sim.Said {
	c.t.Helper()
	said, err := c.sim.Say(m)
	must(c.t, err)
	return said
}

func (c *cluster) interact(in sim.Interact) *sim.Interacted {
	c.t.Helper()
	x, err := c.sim.Interact(in)
	must(c.t, err)
	return x
}

func (c *cluster) inject(f sim.Fault) {
	c.t.Helper()
	must(c.t, c.sim.Inject(f))
}

// bounded is the context of a test's own calls. Without a deadline one that hangs would keep the clock running.
func bounded(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
	t.Cleanup(cancel)
	return ctx
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
