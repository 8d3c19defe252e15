//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

const (
	deathRounds = 5
	deathRate   = 200 // pings a second
	// tooLate is when an answer that isn't there is taken for lost.
	tooLate = 2 * time.Second
)

// deathWorld is one shard of the ordinary world, so that a death hits all guilds. Requests take no time but the way.
func deathWorld() sim.Options {
	o := ordinaryWorld()
	o.Guilds /= o.Shards
	o.Shards = 1
	o.Latency = -1
	o.NoEcho = true
	return o
}

// silence measures what users see when the machine of the leader, which has the shard, falls silent.
func (g *goals) silence(ctx context.Context) error {
	const most = 1200 // milliseconds
	p := benchBot(0, "")
	p.apart = true
	c, err := warmed(ctx, p, deathWorld())
	if err != nil {
		return err
	}
	defer c.close()
	var plug func()
	all, err := c.deaths(ctx, 4*time.Second, fault{
		begin: func(victim *proc) error {
			plug = c.unplug(slices.Index(c.nodes, victim))
			return nil
		},
		end: func(*proc) error {
			plug()
			return nil
		},
	})
	if err != nil {
		return err
	}
	row := all.slowestRow("a machine falls silent: slowest answer", most)
	if lost := slices.Max(all.lost); lost > 0 {
		row.ours = fmt.Sprintf("%s; up to %.0f got none", row.ours, lost)
		row.met = false
	}
	g.add(row)
	return nil
}

// kill measures what users see of a kill -9 where Discord is a round trip of 50 ms away. It kills botnode's leader,
// which has the shard, and the single process of each library. A library's process is started again at once, as a
// supervisor would do.
func (g *goals) kill(ctx context.Context) error {
	const most = 200 // milliseconds
	world, err := killWorld()
	if err != nil {
		return err
	}
	c, err := side{name: threeNodes, bin: botBinary}.warmed(ctx, world)
	if err != nil {
		return err
	}
	all, err := c.kill(ctx)
	if err != nil {
		return err
	}
	silence := goal{what: "the longest silence then", ours: fmt.Sprintf("%.0f ms", median(all.silence))}
	lost := goal{what: "messages without an answer then", ours: fmt.Sprintf("%.0f", slices.Max(all.lost))}
	lost.aim = "0"
	lost.met = slices.Max(all.lost) == 0
	silence.theirs = map[library]string{}
	lost.theirs = map[library]string{}
	// The libraries take their guilds at the same time, which isn't measured, and are killed one after the other.
	bots := make([]*cluster, len(libraries))
	errs := make([]error, len(libraries))
	var wg sync.WaitGroup
	for i, l := range libraries {
		if named(peers, string(l)) {
			wg.Go(func() { bots[i], errs[i] = side{name: string(l)}.warmed(ctx, world) })
		}
	}
	wg.Wait()
	var failed error
	for i, l := range libraries {
		var its deaths
		err := errs[i]
		if bots[i] != nil {
			its, err = bots[i].kill(ctx)
		}
		switch {
		case errors.Is(err, errMissing):
			fmt.Fprintf(os.Stderr, "  %s is skipped: %v\n", l, err)
		case err != nil:
			failed = errors.Join(failed, fmt.Errorf("%s: %w", l, err))
		case bots[i] != nil:
			silence.theirs[l] = fmt.Sprintf("%.0f ms", its.silence[0])
			lost.theirs[l] = fmt.Sprintf("%.0f", its.lost[0])
		}
	}
	g.add(all.slowestRow("kill -9, Discord 50 ms away, with TLS: slowest answer", most))
	g.add(silence)
	g.add(lost)
	return failed
}

func killWorld() (o sim.Options, err error) {
	o = deathWorld()
	// A bot that is killed has run for longer than the five seconds between two new sessions.
	o.RoundTrip = 50 * time.Millisecond
	o.IdentifyWindow = time.Nanosecond
	o.TLS, err = trustedTLS()
	return o, err
}

// kill measures the deaths of a cluster's leader or of a library's process, and closes the cluster.
func (c *cluster) kill(ctx context.Context) (all deaths, err error) {
	defer c.close()
	if !c.library {
		// The node comes back after the load: here its start would take the cores of those that take over.
		return c.deaths(ctx, 2*time.Second, fault{begin: (*proc).Kill, end: (*proc).start})
	}
	// A library takes all guilds anew, which is too slow for several rounds.
	p := c.nodes[0]
	err = c.death(ctx, &all, deathRate, 8*time.Second, func() error { return errors.Join(p.Kill(), p.start()) })
	return all, err
}

// fault is what happens to a node, and what brings it back.
type fault struct{ begin, end func(*proc) error }

// deaths is what users have seen of several deaths. Each slice has one element for each death.
type deaths struct {
	silence []float64 // the most milliseconds between two answers
	slowest []float64 // the most milliseconds from a message to its answer
	lost    []float64 // messages
}

// slowestRow judges the median of the slowest answers.
func (d deaths) slowestRow(what string, most float64) goal {
	return goal{
		what: what, ours: fmt.Sprintf("%.0f ms, at most %.0f", median(d.slowest), slices.Max(d.slowest)),
		aim: fmt.Sprintf("%.0f ms", most), met: median(d.slowest) <= most,
	}
}

// deaths gives the leader the shard and has it fail, several times.
func (c *cluster) deaths(ctx context.Context, span time.Duration, f fault) (all deaths, err error) {
	for range deathRounds {
		victim := c.leader()
		if err := c.post(victim, "/v1/shards/0/move", `{"to":"`+victim.id+`"}`); err != nil {
			return all, err
		}
		// A real death rarely comes right after a move, when the other nodes have yet to open their spare connections.
		if err := pause(ctx, time.Second); err != nil {
			return all, err
		}
		if err := c.death(ctx, &all, deathRate, span, func() error { return f.begin(victim) }); err != nil {
			return all, err
		}
		if err := f.end(victim); err != nil {
			return all, err
		}
		if err := c.until(ctx, time.Minute, func() bool { return c.healthy() && c.caughtUp(victim) }); err != nil {
			return all, fmt.Errorf("%s hasn't come back: %w\n%s", victim.id, err, c.logs())
		}
	}
	return all, nil
}

// death sends pings at a rate for a span, calls fail after the first second, and adds what users have seen.
func (c *cluster) death(ctx context.Context, all *deaths, rate float64, span time.Duration, fail func() error) error {
	led := c.sim.Ledger()
	begun := time.Now()
	missed := led.Summary().Undeliverable
	running := c.sim.StartLoad(sim.Load{Kind: "ping", Rate: rate, Seconds: span.Seconds()})
	if err := pause(ctx, time.Second); err != nil {
		return err
	}
	if err := errors.Join(fail(), running.Wait()); err != nil {
		return err
	}
	// What has no answer by then is counted.
	_ = c.until(ctx, tooLate, func() bool { return len(led.SummarySince(begun).Unanswered) == 0 })
	s := led.SummarySince(begun)
	all.silence = append(all.silence, s.LongestSilenceMS)
	all.slowest = append(all.slowest, s.MaxMS)
	all.lost = append(all.lost, float64(len(s.Unanswered)+s.Undeliverable-missed))
	return ctx.Err()
}
