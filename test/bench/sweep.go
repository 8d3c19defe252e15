//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/netlab"
)

// conditions are what makes the commits of a healthy cluster slow.
type conditions struct{ roundTrip, sync time.Duration }

// The limits of what docs/sizing.md allows. With a longer sync, the status would call the disk slow.
const (
	longestRoundTrip = 120 * time.Millisecond
	longestSync      = 180 * time.Millisecond
)

// sweptConditions are the corners of that range, and its middle.
var sweptConditions = []conditions{
	{0, 0},
	{longestRoundTrip / 2, longestSync / 2},
	{longestRoundTrip, 0},
	{0, longestSync},
	{longestRoundTrip, longestSync},
}

// sweptRates are in commands a second. The highest comes last, since its backlog would slow the next measurement.
var sweptRates = []float64{5, 50, 500}

// sweep is the table of the commands that are answered in time while commits are slow.
type sweep struct{ rows [][]string }

func (s *sweep) print(to io.Writer) {
	head := []string{"commands in time; p99", "round trip", "sync"}
	for _, rate := range sweptRates {
		head = append(head, fmt.Sprintf("%.0f a second", rate))
	}
	markdown(to, append(head, "100 %"), s.rows)
}

// measure adds the rows of a bot in Go and of a worker, as far as -sides names them.
func (s *sweep) measure(ctx context.Context, d time.Duration) error {
	if named(peers, threeNodes) {
		if err := s.addBot(ctx, "a Go bot, three shards", benchBot(0, "counters"), 3, d); err != nil {
			return err
		}
	}
	if !named(peers, withWorker) {
		return nil
	}
	p, err := worker(ctx)
	if err != nil {
		return err
	}
	return s.addBot(ctx, "a worker", p, 1, d)
}

func (s *sweep) addBot(ctx context.Context, name string, p program, shards int, d time.Duration) error {
	for _, at := range sweptConditions {
		results, err := at.measure(ctx, p, shards, d)
		if err != nil {
			return fmt.Errorf("%s, %v apart, syncs of %v: %w", name, at.roundTrip, at.sync, err)
		}
		row := []string{name, fmt.Sprint(at.roundTrip.Milliseconds(), " ms"), fmt.Sprint(at.sync.Milliseconds(), " ms")}
		allInTime := true
		for _, r := range results {
			row = append(row, fmt.Sprintf("%s; %.0f ms", percentOf(r.Acked, r.Sent), r.P99MS))
			allInTime = allInTime && r.Sent > 0 && r.Acked == r.Sent
		}
		s.rows = append(s.rows, append(row, metCell(allInTime)))
		fmt.Fprintln(os.Stderr, " ", strings.Join(row, " | "))
	}
	return nil
}

// percentOf rounds down, so that "100 %" means all.
func percentOf(part, all int) string { return fmt.Sprint(100*part/max(all, 1), " %") }

// measure sends a new cluster each of sweptRates for the time d.
func (at conditions) measure(
	ctx context.Context, p program, shards int, d time.Duration,
) (results []sim.InteractionSummary, err error) {
	p.apart = true
	if at.sync > 0 {
		if p.wrapper, err = delaySyncs(at.sync); err != nil {
			return nil, err
		}
	}
	c, err := newCommandCluster(ctx, p, shards)
	if err != nil {
		return nil, err
	}
	defer c.close()
	c.net.Break(netlab.Fault{From: nodeHosts, To: nodeHosts, Link: netlab.Link{Delay: at.roundTrip / 2}})
	for _, rate := range sweptRates {
		begun := time.Now()
		load := commandsOf("uncontested", 0, rate, d)
		if err := errors.Join(c.sim.RunLoad(ctx, load), pause(ctx, answerWindow)); err != nil {
			return nil, err
		}
		results = append(results, c.sim.Ledger().SummarySince(begun).Interactions)
	}
	return results, nil
}

// commandsOf returns a load of one command in one guild, or in all if that is 0.
func commandsOf(name string, guild sim.ID, rate float64, d time.Duration) sim.Load {
	command := &sim.Interact{Name: name, Guild: guild}
	return sim.Load{Kind: "interaction", Rate: rate, Seconds: d.Seconds(), Interact: command}
}

// newCommandCluster runs a program whose only events are commands, until it can be measured.
func newCommandCluster(ctx context.Context, p program, shards int) (*cluster, error) {
	c, err := newCluster(ctx, p, commandWorld(shards))
	if err != nil {
		return nil, err
	}
	err = c.until(ctx, time.Minute, func() bool {
		workerServes := !c.hasWorker || c.workerStatus().State == "active"
		return workerServes && c.caughtUp(c.nodes[0])
	})
	if err == nil {
		err = c.sim.RunLoad(ctx, commandsOf("uncontested", 0, 20, warmUp))
	}
	if err != nil {
		err = fmt.Errorf("the bot doesn't get ready: %w\n%s", err, c.logs())
		c.close()
		return nil, err
	}
	return c, nil
}

// commandWorld is a Discord that keeps what its users are shown, and sends no events of the bot's own answers.
func commandWorld(shards int) sim.Options {
	return sim.Options{
		Guilds: 60, Shards: shards, MaxConcurrency: shards, GlobalLimit: -1, NoRouteLimits: true, KeepSent: 1,
		KeepShown: true, NoEcho: true,
	}
}
