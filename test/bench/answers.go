//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// waits is how many milliseconds users wait for an answer.
type waits struct{ p50, p99 float64 }

func (w waits) String() string { return fmt.Sprintf("%.0f, %.0f ms", w.p50, w.p99) }

// answers has how long the users of one side wait for each kind of answer.
type answers struct {
	command, message waits // among other events
	quiet            waits // for the answer to a message after a quiet moment
}

func (c *cluster) answers(ctx context.Context, d time.Duration) (a answers, err error) {
	if a.command, err = c.commandWaits(ctx, d); err != nil {
		return a, err
	}
	if a.message, err = c.messageWaits(ctx, d); err != nil {
		return a, err
	}
	a.quiet, err = c.pingWaits(ctx, sim.Load{Kind: "ping", Rate: 2, Seconds: d.Seconds() / 2})
	return a, err
}

// messageWaits measures calm traffic in which every third message is answered. One in a hundred would be too few for
// a percentile.
func (c *cluster) messageWaits(ctx context.Context, d time.Duration) (waits, error) {
	load := calm.load(d)
	load.PingEvery = 3
	return c.pingWaits(ctx, load)
}

// pingWaits measures the pings of a load, which begins after a quiet moment.
func (c *cluster) pingWaits(ctx context.Context, load sim.Load) (waits, error) {
	if err := pause(ctx, 500*time.Millisecond); err != nil {
		return waits{}, err
	}
	begun := time.Now()
	if err := c.sim.RunLoad(ctx, load); err != nil {
		return waits{}, err
	}
	err := c.allAnswered(ctx)
	s := c.sim.Ledger().SummarySince(begun)
	return waits{s.P50MS, s.P99MS}, err
}

// commandWaits measures commands among calm traffic, after a second of them that warms their code up.
func (c *cluster) commandWaits(ctx context.Context, d time.Duration) (waits, error) {
	others := c.sim.StartLoad(calm.load(0))
	begun := time.Now().Add(time.Second)
	// The rate is a prime, so that commands don't come in step with the other events or with the commits.
	load := sim.Load{Kind: "interaction", Rate: 31, Seconds: d.Seconds(), Interact: &sim.Interact{Name: "hello"}}
	if err := errors.Join(c.sim.RunLoad(ctx, load), others.Stop()); err != nil {
		return waits{}, err
	}
	return c.commandWaitsSince(ctx, begun)
}

func (c *cluster) commandWaitsSince(ctx context.Context, begun time.Time) (waits, error) {
	// Discord accepts no answer after 3 s, so an answer that isn't there soon after that never comes.
	led := c.sim.Ledger()
	_ = c.until(ctx, 5*time.Second, func() bool { return led.SummarySince(begun).Interactions.Unanswered == 0 })
	s := led.SummarySince(begun).Interactions
	if s.Sent == 0 || s.Acked < s.Sent {
		return waits{}, fmt.Errorf("%d of %d commands were answered in time", s.Acked, s.Sent)
	}
	return waits{s.P50MS, s.P99MS}, nil
}

// noLonger is the goal for an answer that waits for nothing but its commit.
var noLonger = waits{p50: 5}

// beside compares the row's waits with those of another side. most is the goal for the difference. A field of most that
// is zero sets no goal.
func (g goal) beside(ours, theirs, most waits) goal {
	more := waits{ours.p50 - theirs.p50, ours.p99 - theirs.p99}
	g.compared = fmt.Sprintf("%+.0f, %+.0f ms", more.p50, more.p99)
	switch {
	case most.p99 > 0:
		g.aim = fmt.Sprintf("%+.0f, %+.0f ms", most.p50, most.p99)
		g.met = more.p50 <= most.p50 && more.p99 <= most.p99
	case most.p50 > 0:
		g.aim = fmt.Sprintf("%+.0f ms at p50", most.p50)
		g.met = more.p50 <= most.p50
	}
	return g
}

func (g *goals) addAnswers() {
	command := func(f *figures) waits { return f.command }
	message := func(f *figures) waits { return f.message }
	quiet := func(f *figures) waits { return f.quiet }
	undelayed := func(f *figures) waits { return f.undelayed }
	for _, r := range []struct {
		side, what   string
		ours, theirs func(*figures) waits
		most         waits
		libraries    bool // their figures stand in this row
	}{
		{threeNodes, "answer to a command: p50, p99", command, command, noLonger, true},
		{threeNodes, "answer to a message", message, message, waits{5, 20}, true},
		{threeNodes, "to a message after a quiet moment", quiet, quiet, noLonger, true},
		{threeNodes, "to a message with `event_delay=off`", undelayed, message, noLonger, false},
		{withWorker, "a worker's answer to a command", command, command, waits{}, false},
		{withWorker, "a worker's answer to a message", message, message, waits{}, false},
	} {
		f := g.sides[r.side]
		if f == nil {
			continue
		}
		row := goal{what: r.what, ours: r.ours(f).String()}
		if r.libraries {
			row.theirs = g.ofLibraries(func(f *figures) string { return r.theirs(f).String() })
		}
		if peer := g.sides[string(discordJS)]; peer != nil {
			row = row.beside(r.ours(f), r.theirs(peer), r.most)
		}
		g.add(row)
	}
}
