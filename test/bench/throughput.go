//go:build linux

package main

import (
	"context"
	"fmt"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// throughput sends events as fast as the sockets take them, to bots that do more and more with each.
func throughput(ctx context.Context, t *table, bin, only string, events int) error {
	for _, mode := range []struct {
		bot, name, aim string
		runs           program
	}{
		{"none", noHandler, "15 us", stock(bin, "none")},
		{"ping", oneFilter, "0.7 of discord.js", stock(bin, "ping")},
		{"raw", oneHandler, "1.0 of discord.js, then 0.6", benchBot(1, "raw")},
	} {
		if only != "" && only != mode.bot {
			continue
		}
		if err := firehose(ctx, t, mode.runs, mode.name, mode.aim, events); err != nil {
			return err
		}
	}
	return nil
}

// What the same load costs botnode and others.
const (
	eventRate  = "events/s of 1.1 KB"
	eventCPU   = "CPU an event of 1.1 KB"
	noHandler  = ", no handler"
	oneFilter  = ", one handler whose filter wants none"
	oneHandler = ", one handler that looks at each"
)

// firehoseOptions are the simulated Discord of every throughput run.
func firehoseOptions() sim.Options {
	return sim.Options{
		Shards: 3, MaxConcurrency: 3, Guilds: 60, GlobalLimit: -1, NoRouteLimits: true,
		PadMessages: 1100, KeepSent: 1, ReplayBuffer: -1, Latency: -1,
	}
}

func firehose(ctx context.Context, t *table, p program, name, aim string, events int) error {
	c, err := newCluster(ctx, p, firehoseOptions())
	if err != nil {
		return err
	}
	defer c.close()
	// A first, shorter run fills caches and lets the heaps grow to their size:
	// pages that a process touches for the first time cost more than the events.
	if err := c.flood(ctx, events/2); err != nil {
		return err
	}
	cpu := c.cpu()
	disk := diskWrites(c.dir)
	begun := time.Now()
	if err := c.flood(ctx, events); err != nil {
		return err
	}
	took := time.Since(begun)
	used := c.cpu() - cpu
	t.add(eventRate+name, ">= 25,000", "%.0f", float64(events)/took.Seconds())
	t.add(eventCPU+name, aim, "%.1f us", float64(used.Microseconds())/float64(events))
	t.add("bytes to disk an event and node"+name, "", "%.0f",
		float64(diskWrites(c.dir)-disk)/float64(events*len(c.nodes)))
	for _, p := range c.nodes[:1] {
		t.add("resident memory of a node after these events"+name, "", "%.0f MB", float64(p.rss())/1e6)
	}
	return nil
}

// flood sends n events and waits until all are applied on the first node and
// acknowledged.
func (c *cluster) flood(ctx context.Context, n int) error {
	if err := c.sim.RunLoad(ctx, sim.Load{Kind: "firehose", N: n}); err != nil {
		return err
	}
	live := c.sim.LiveSessions()
	err := c.until(ctx, 2*time.Minute, func() bool {
		st := c.status(c.nodes[0])
		if len(st.Bots) == 0 || st.Bots[0].Unacked > 0 {
			return false
		}
		seq := make(map[int]int64)
		for _, sh := range st.Shards {
			seq[sh.ID] = sh.Seq
		}
		for _, s := range live {
			if seq[int(s.Shard[0])] < s.Seq {
				return false
			}
		}
		return true
	})
	if err != nil {
		return fmt.Errorf("events not applied in time: %w", err)
	}
	return nil
}
