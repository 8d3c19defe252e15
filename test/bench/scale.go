//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"
)

// scaleRun measures what one side costs at the size that the flags -guilds and -shards give.
type scaleRun struct {
	*cluster
	figures column
}

// scale loads a bot's guilds, sends traffic for a time, and then has a node come back from a crash.
func scale(ctx context.Context, t *table, sides []side, load traffic, d time.Duration) error {
	return onEachSide(ctx, t, sides, func(r scaleRun) error { return r.measure(ctx, load, d) })
}

// onEachSide starts each side that has nodes in turn, and measures it.
func onEachSide(ctx context.Context, t *table, sides []side, measure func(scaleRun) error) error {
	world := ordinaryWorld()
	world.TrimOnHeartbeat = true // or the simulator would keep all guilds and events for a replay, and fill the memory
	for _, s := range sides {
		if slices.Contains(libraries, library(s.name)) {
			continue
		}
		begun := time.Now()
		c, err := s.warmed(ctx, world)
		if err != nil {
			return fmt.Errorf("%v: %w", s, err)
		}
		r := scaleRun{c, t.of(s.String(), "")}
		r.figures.add("first start, until the bot answers", "", "%.0f s", (time.Since(begun) - warmUp).Seconds())
		if err = measure(r); err != nil {
			err = fmt.Errorf("%v: %w\n%s", s, err, c.logs())
		}
		c.close()
		if err != nil {
			return err
		}
	}
	return nil
}

func (r scaleRun) measure(ctx context.Context, load traffic, d time.Duration) error {
	node := r.nodes[len(r.nodes)-1]
	r.figures.add("cached members", "", "%d", node.members())
	r.figures.add("peak memory at the first start", "", "%d MB", node.peak()/1e6)
	r.figures.add("settled memory", "", "%d MB", node.settled(ctx)/1e6)

	snapshots := func() float64 { return snapshotsOf(node.metrics()) }
	snapshotsBefore := snapshots()
	used, err := r.costOf(ctx, load, d)
	if err != nil {
		return err
	}
	r.figures.add("snapshots under that load", "", "%.0f", snapshots()-snapshotsBefore)
	r.figures.add(fmt.Sprintf("CPU at %v", load), "", "%s", percent(used.cpu))
	r.figures.add("disk writes for each event", "", "%.0f B, %.0f of them entries",
		used.disk/float64(load.rate), used.logged/float64(load.rate))
	r.figures.add("answers: p50, p99, slowest", "", "%.0f, %.0f, %.0f ms", used.median, used.p99, used.slowest)
	r.figures.add("memory under load, and its peak", "", "%d, %d MB", node.rss()/1e6, node.peak()/1e6)
	if w := r.status(node).Bots[0].Worker; w != nil {
		r.figures.add("the worker's crashes, and lost events", "", "%d, %d", w.Crashes, w.Lost)
	}

	if err := r.comeBack(ctx, node, "back after kill -9", false); err != nil {
		return err
	}
	if len(r.nodes) == 1 {
		return nil
	}
	return r.comeBackEmpty(ctx, node, load)
}

// comeBack kills a node, and notes how long the node then takes to be of use again.
func (r scaleRun) comeBack(ctx context.Context, node *proc, what string, losesDisk bool) error {
	members := node.members()
	if err := node.Kill(); err != nil {
		return err
	}
	if losesDisk {
		if err := os.RemoveAll(node.dir); err != nil {
			return err
		}
	}
	begun := time.Now()
	if err := node.start(); err != nil {
		return err
	}
	if err := r.until(ctx, longestLoad, func() bool { return r.healthy() && node.members() >= members }); err != nil {
		return fmt.Errorf("the node hasn't come back: %w", err)
	}
	sent := r.sim.LiveSessions()
	if err := r.until(ctx, longestLoad, func() bool { return r.hasApplied(node, sent) }); err != nil {
		return fmt.Errorf("the node hasn't caught up: %w", err)
	}
	if err := r.answered(ctx, 1); err != nil {
		return err
	}
	r.figures.add(what, "", "%.1f s", time.Since(begun).Seconds())
	return nil
}

// comeBackEmpty replaces a node by one with an empty disk, under load.
func (r scaleRun) comeBackEmpty(ctx context.Context, node *proc, load traffic) error {
	running := r.sim.StartLoad(load.load(longestLoad))
	defer func() { _ = running.Stop() }() // the simulator refuses a rate of 0, which here means idle
	begun := time.Now()
	if err := r.comeBack(ctx, node, "back from an empty disk, under load", true); err != nil {
		return err
	}
	answers := r.sim.Ledger().SummarySince(begun)
	r.figures.add("answers meanwhile: p50, p99, slowest", "", "%.0f, %.0f, %.0f ms",
		answers.P50MS, answers.P99MS, answers.MaxMS)
	return nil
}
