//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// renewal measures what `botnode shard renew` costs under traffic, at the size that the flags -guilds and -shards give.
func renewal(ctx context.Context, t *table, sides []side, load traffic, d time.Duration) error {
	return onEachSide(ctx, t, sides, func(r scaleRun) error { return r.renew(ctx, load, d) })
}

func (r scaleRun) renew(ctx context.Context, load traffic, d time.Duration) error {
	usual, err := r.costOf(ctx, load, d)
	if err != nil {
		return err
	}
	r.figures.add("answers before: p50, p99, slowest", "", "%.0f, %.0f, %.0f ms",
		usual.median, usual.p99, usual.slowest)
	owner := r.ownerOfFirstShard()
	if owner == nil {
		return fmt.Errorf("no node owns shard 0: %+v", r.status(r.nodes[0]).Shards)
	}
	r.figures.add("the owner's memory before, and its peak", "", "%d, %d MB", owner.rss()/1e6, owner.peak()/1e6)
	if err := owner.forgetPeak(); err != nil {
		return err
	}

	events := r.sim.StartLoad(load.load(longestLoad))
	pings := r.sim.StartLoad(sim.Load{Kind: "ping", Rate: 20})
	begun := time.Now()
	cpuBefore := cpuOf(owner.PID())
	_, err = r.command(ctx, "shard", "renew", "0")
	took := time.Since(begun)
	_ = events.Stop() // the simulator refuses a rate of 0, which here means idle
	if err := errors.Join(err, pings.Stop()); err != nil {
		return err
	}
	r.figures.add("a renewal takes", "", "%.1f s", took.Seconds())
	r.figures.add("the owner's CPU time meanwhile", "", "%.1f s", (cpuOf(owner.PID()) - cpuBefore).Seconds())
	r.figures.add("the owner's peak memory meanwhile", "", "%d MB", owner.peak()/1e6)
	if err := r.allAnswered(ctx); err != nil {
		return err
	}
	answers := r.sim.Ledger().SummarySince(begun)
	r.figures.add("answers meanwhile: p50, p99, slowest", "", "%.0f, %.0f, %.0f ms",
		answers.P50MS, answers.P99MS, answers.MaxMS)
	return nil
}

// ownerOfFirstShard returns nil if shard 0 has no owner.
func (c *cluster) ownerOfFirstShard() *proc {
	for _, sh := range c.status(c.nodes[0]).Shards {
		i := slices.IndexFunc(c.nodes, func(p *proc) bool { return p.id == sh.Owner })
		if sh.ID == 0 && i >= 0 {
			return c.nodes[i]
		}
	}
	return nil
}
