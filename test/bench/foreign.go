//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// library is another library. Its bot answers "!ping X" and commands: discordjs.mjs, or that of the client tests.
type library string

const discordJS library = "discord.js"

// libraries are those that botnode is measured beside.
var libraries = []library{discordJS, "discordgo", "disgo"}

// peers names the sides that are measured in this run.
var peers string

// intents are those of the nodes. Without the intent for presences Discord doesn't send a guild's members.
var intents discord.Intents

// sameIntents has a library's bot ask for the events that the nodes ask for.
func sameIntents() string { return fmt.Sprint("INTENTS=", int(intents)) }

// errSlow says that a library hasn't taken its guilds in time. That is a result, and ends no run.
var errSlow = errors.New("it hasn't taken all guilds within 4 minutes")

// program gets a library, and returns how its bot is started.
func (l library) program(ctx context.Context) (testproc.Options, error) {
	dir := filepath.Join("test/clients", strings.ReplaceAll(string(l), ".", "")) // from the repository's root
	if l != discordJS {
		bin, err := build(ctx, dir, ".")
		return testproc.Options{Path: bin}, err
	}
	node, err := exec.LookPath("node")
	if err != nil {
		return testproc.Options{}, fmt.Errorf("node is %w", errMissing)
	}
	if err := prepare(ctx, ".", "test/clients/install"); err != nil {
		return testproc.Options{}, err
	}
	script, err := filepath.Abs("test/bench/discordjs.mjs")
	return testproc.Options{Path: node, Args: []string{script}, Dir: dir}, err
}

// alone starts a simulated Discord and one process of a library's bot, and waits
// until it has heard of every guild.
func alone(ctx context.Context, l library, o sim.Options) (_ *cluster, err error) {
	c := &cluster{sim: sim.New(o), library: true}
	defer func() {
		if err != nil {
			c.close()
		}
	}()
	if c.dir, err = os.MkdirTemp(scratch, "library-"); err != nil {
		return nil, err
	}
	p := &proc{id: string(l)}
	if p.options, err = l.program(ctx); err != nil {
		return nil, err
	}
	if err := c.sim.Start(); err != nil {
		return nil, err
	}
	p.options.Log = filepath.Join(c.dir, "log")
	p.options.Env = append(c.discordEnv(), "SHARD_TOTAL="+strconv.Itoa(max(1, o.Shards)))
	if o.Varied || o.Presences > 0 {
		p.options.Env = append(p.options.Env, sameIntents())
	}
	c.begun = time.Now()
	if err := p.start(); err != nil {
		return nil, err
	}
	c.nodes = []*proc{p}
	if err := c.until(ctx, 4*time.Minute, func() bool { return c.heard(max(1, o.Shards)) }); err != nil {
		if ctx.Err() == nil && len(c.sim.LiveSessions()) > 0 {
			return nil, errSlow
		}
		return nil, fmt.Errorf("%s doesn't connect: %w\n%s", l, err, c.logs())
	}
	return c, nil
}

// heard reports whether a client has a session for each shard and was sent all guilds.
func (c *cluster) heard(shards int) bool {
	live := slices.DeleteFunc(c.sim.LiveSessions(), func(s sim.SessionState) bool { return !s.Connected })
	for _, s := range live {
		if s.Pending > 0 || s.Seq == 0 { // before READY no guild is pending yet
			return false
		}
	}
	return len(live) == shards
}

// beside measures one unreplicated process of each library, for comparison. The figures of a shared machine change from
// hour to hour, but the ratio of two figures from the same minutes changes much less.
func beside(
	ctx context.Context, t *table, list []library, o sim.Options, measure func(c *cluster, t column) error,
) error {
	for _, l := range list {
		if !named(peers, string(l)) {
			continue
		}
		c, err := alone(ctx, l, o)
		if errors.Is(err, errMissing) || errors.Is(err, errSlow) {
			fmt.Fprintf(os.Stderr, "  %s is skipped: %v\n", l, err)
			continue
		}
		if err != nil {
			return err
		}
		err = measure(c, t.of(string(l), ""))
		c.close()
		if err != nil {
			return err
		}
	}
	return nil
}

// compare measures a cluster of botnode, and then each library.
func compare(
	ctx context.Context, t *table, p program, list []library, o sim.Options, measure func(c *cluster, t column) error,
) error {
	c, err := newCluster(ctx, p, o)
	if err != nil {
		return err
	}
	err = measure(c, t.of(ours, ""))
	c.close()
	if err != nil {
		return err
	}
	return beside(ctx, t, list, o, measure)
}

// foreign measures the other libraries under the load of the cluster run.
func foreign(ctx context.Context, t *table, events int) error {
	return beside(ctx, t, libraries, firehoseOptions(), func(c *cluster, t column) error {
		// As for the cluster: the first, shorter run warms the process up.
		if err := c.floodClient(ctx, events/2); err != nil {
			return err
		}
		cpu := c.cpu()
		begun := time.Now()
		if err := c.floodClient(ctx, events); err != nil {
			return err
		}
		took := time.Since(begun)
		used := c.cpu() - cpu
		// A library decodes each event whoever listens, so its one bot stands beside all of ours.
		for _, name := range []string{noHandler, oneFilter, oneHandler} {
			t.add(eventRate+name, "", "%.0f", float64(events)/took.Seconds())
			t.add(eventCPU+name, "", "%.1f us", float64(used.Microseconds())/float64(events))
		}
		return nil
	})
}

// floodClient sends n events, and waits until pings behind them are answered:
// a client takes the events of a session in order.
func (c *cluster) floodClient(ctx context.Context, n int) error {
	if err := c.sim.RunLoad(ctx, sim.Load{Kind: "firehose", N: n}); err != nil {
		return err
	}
	return c.answered(ctx, 60)
}

// answered waits until a client has answered n pings, and so has taken all that came before them.
func (c *cluster) answered(ctx context.Context, n int) error {
	if err := c.sim.RunLoad(ctx, sim.Load{Kind: "ping", Rate: 1000, N: n}); err != nil {
		return err
	}
	return c.allAnswered(ctx)
}

// allAnswered waits until every ping has its answer.
func (c *cluster) allAnswered(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	if err := c.sim.Ledger().WaitAnswered(ctx); err != nil {
		return fmt.Errorf("pings without an answer: %w", err)
	}
	return nil
}
