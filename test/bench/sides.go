//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// Names of the sides that aren't libraries.
const (
	threeNodes    = "three"
	oneNode       = "one"
	withWorker    = "worker"
	oneWithWorker = "one-worker"
)

// side is one way to run the ordinary bot.
type side struct {
	name    string
	bin     string // of test/bench/bot, or of botnode for a worker; "" to have it built
	further int    // handlers of messages beyond the ordinary ones
}

func (s side) String() string {
	if s.bin == "" {
		return s.name
	}
	return s.name + " " + filepath.Base(s.bin)
}

// sidesOf returns the named sides. Each comes once for each of its binaries, which are lists with commas.
func sidesOf(names, bots, stocks string, further int) ([]side, error) {
	var sides []side
	for name := range strings.SplitSeq(names, ",") {
		switch {
		case name == threeNodes || name == oneNode:
			for bin := range strings.SplitSeq(bots, ",") {
				sides = append(sides, side{name, bin, further})
			}
		case name == withWorker || name == oneWithWorker:
			for bin := range strings.SplitSeq(stocks, ",") {
				sides = append(sides, side{name: name, bin: bin})
			}
		case slices.Contains(libraries, library(name)):
			sides = append(sides, side{name: name})
		default:
			return nil, fmt.Errorf("-sides: there is no %q; choose of %s", name, allSides)
		}
	}
	return sides, nil
}

// Settings of the world.
var worldGuilds, worldShards int

// ordinaryWorld is a Discord of guilds that differ as real ones do, with the shards that it recommends for them.
func ordinaryWorld() sim.Options {
	return sim.Options{
		Varied: true, Guilds: worldGuilds, Members: 100, Shards: worldShards, MaxConcurrency: worldShards,
		GlobalLimit: -1, NoRouteLimits: true, KeepSent: 1, ReplayBuffer: -1,
	}
}

// tenfoldWorld is ordinaryWorld with ten times the guilds and shards.
func tenfoldWorld() sim.Options {
	o := ordinaryWorld()
	o.Guilds *= 10
	o.Shards *= 10
	o.MaxConcurrency = o.Shards
	return o
}

// warmed runs the side's bot until it can be measured.
func (s side) warmed(ctx context.Context, o sim.Options) (c *cluster, err error) {
	p := benchBot(s.further, "")
	p.bin = s.bin
	switch s.name {
	case threeNodes, oneNode:
	case withWorker, oneWithWorker:
		if p, err = worker(ctx); err != nil {
			return nil, err
		}
		p.bin = cmp.Or(s.bin, p.bin)
	default:
		if c, err = alone(ctx, library(s.name), o); err != nil {
			return nil, err
		}
		return c.warm(ctx)
	}
	if s.name == oneNode || s.name == oneWithWorker {
		p.nodes = 1
	}
	return warmed(ctx, p, o)
}

// warmed runs a program on a cluster until it can be measured.
func warmed(ctx context.Context, p program, o sim.Options) (*cluster, error) {
	c, err := newCluster(ctx, p, o)
	if err != nil {
		return nil, err
	}
	return c.warm(ctx)
}

// worker is the stock binary that runs the bot in discord.js.
func worker(ctx context.Context) (program, error) {
	bot, err := discordJS.program(ctx)
	return program{
		bin: stockBinary, pkg: "./cmd/botnode", args: slices.Concat([]string{"--", bot.Path}, bot.Args), dir: bot.Dir,
		env: []string{sameIntents()},
	}, err
}

// warmUp is how long a bot works before it is measured, so that it isn't charged for its first connections or for what
// its runtime compiles.
const warmUp = 3 * time.Second

// longestLoad bounds the time that a node takes to get all guilds, from Discord, from its disk or from the leader.
const longestLoad = 15 * time.Minute

// warm returns the cluster once its bot has taken all guilds, and then each kind of event. After an error it closes the
// cluster.
func (c *cluster) warm(ctx context.Context) (*cluster, error) {
	cached := func() bool {
		return c.library || !slices.ContainsFunc(c.nodes, func(p *proc) bool { return !c.caughtUp(p) })
	}
	// A worker gets no event from before its first login.
	workerServes := func() bool { return !c.hasWorker || c.workerStatus().State == "active" }
	for _, step := range []func() error{
		func() error { return c.until(ctx, longestLoad, cached) },
		func() error { return c.until(ctx, longestLoad, workerServes) },
		func() error { return c.answered(ctx, 20) },
		func() error { return c.send(ctx, busy, warmUp) },
		func() error { return c.allAnswered(ctx) },
		func() error { return pause(ctx, time.Second) }, // for events that wait for their commit
	} {
		if err := step(); err != nil {
			err = fmt.Errorf("the bot doesn't get ready: %w\n%s", err, c.logs())
			c.close()
			return nil, err
		}
	}
	return c, nil
}
