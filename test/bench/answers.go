//go:build linux

package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// warmUp is how long each bot answers before it is measured, so that none is
// charged for its first connections or for what its runtime compiles.
const warmUp = 3 * time.Second

// pingOptions are a Discord of many guilds: the events of each come in order.
func pingOptions() sim.Options {
	return sim.Options{
		Shards: 1, Guilds: 100, GlobalLimit: -1, NoRouteLimits: true, Switches: sim.Switches{NoEcho: true},
	}
}

// leader returns the node that leads, or the first if none does.
func (c *cluster) leader() *proc {
	leader := c.status(c.nodes[0]).Leader
	return c.nodes[max(0, slices.IndexFunc(c.nodes, func(p *proc) bool { return leader != nil && p.id == leader.ID }))]
}

func (c *cluster) pings(ctx context.Context, t column) error {
	load := sim.Load{Kind: "ping", Rate: 200, Seconds: warmUp.Seconds()}
	if err := c.sim.RunLoad(ctx, load); err != nil {
		return err
	}
	cpu, begun := c.cpu(), time.Now()
	load.Seconds = 10
	if err := c.sim.RunLoad(ctx, load); err != nil {
		return err
	}
	late, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := c.sim.Ledger().WaitAnswered(late); err != nil {
		return fmt.Errorf("%s: pings without an answer: %w", t.who, err)
	}
	cpu = c.cpu() - cpu
	s := c.sim.Ledger().SummarySince(begun)
	t.add("ping to answer at 200/s, 50 ms on the way included", "p50 <= 55 ms", "p50 %.0f, p99 %.0f, max %.0f ms", s.P50MS, s.P99MS, s.MaxMS)
	t.add("CPU a ping", "", "%.0f us", float64(cpu.Microseconds())/float64(s.AnsweredOnce))
	return nil
}
