//go:build linux

package main

import (
	"context"
	"fmt"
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

// pings measures ping to answer with the shard on a follower and on the leader, and
// of one process of other libraries.
func pings(ctx context.Context, t *table, bin string) error {
	for where, how := range map[string]string{"leader": "", "follower": ", owner of the shard a follower"} {
		c, err := newCluster(ctx, stock(bin, "ping"), pingOptions())
		if err != nil {
			return err
		}
		if err = c.moveTo(where); err == nil {
			err = c.pings(ctx, t.of(ours, how))
		}
		c.close()
		if err != nil {
			return err
		}
	}
	return beside(ctx, t, libraries, pingOptions(), func(c *cluster, t column) error { return c.pings(ctx, t) })
}

// moveTo moves the only shard to the leader or to a follower.
func (c *cluster) moveTo(where string) error {
	to := c.status(c.nodes[0]).Leader.ID
	if where == "follower" {
		for _, p := range c.nodes {
			if p.id != to {
				to = p.id
				break
			}
		}
	}
	return c.post(c.nodes[0], "/v1/shards/0/move", `{"to":"`+to+`"}`)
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

// The load of commands: one busy guild, at a Discord that is 100 to 250 ms away.
const (
	commandRate = 30
	commandTime = time.Minute
)

// commands measures how long users of one guild wait for the answer to a slash
// command, from three nodes of botnode and from one process of discord.js.
func commands(ctx context.Context, t *table) error {
	o := sim.Options{
		Shards: 1, Guilds: 1, GlobalLimit: -1, NoRouteLimits: true,
		Latency: 100 * time.Millisecond, LatencyMax: 250 * time.Millisecond,
	}
	return compare(ctx, t, benchBot(0, "hello"), libraries[:1], o, func(c *cluster, t column) error { return c.commands(ctx, t) })
}

func (c *cluster) commands(ctx context.Context, t column) error {
	load := sim.Load{Kind: "interaction", Rate: 5, Seconds: warmUp.Seconds(), Users: 40, Interact: &sim.Interact{Name: "hello"}}
	if err := c.sim.RunLoad(ctx, load); err != nil {
		return err
	}
	begun := time.Now()
	load.Rate, load.Seconds = commandRate, commandTime.Seconds()
	if err := c.sim.RunLoad(ctx, load); err != nil {
		return err
	}
	// Discord takes no answer after 3 s: what isn't there soon after that never comes.
	late, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	led := c.sim.Ledger()
	_ = led.Wait(late, func() bool { return led.Summary().Interactions.Unanswered == 0 })
	s := led.SummarySince(begun).Interactions
	if s.Sent == s.Unanswered {
		return fmt.Errorf("%s answered none of %d commands", t.who, s.Sent)
	}
	t.add(fmt.Sprintf("command to first answer at %d/s in one guild, 50 to 125 ms on the way included", commandRate), "",
		"p50 %.0f, p99 %.0f, max %.0f ms", s.P50MS, s.P99MS, s.MaxMS)
	t.add("commands answered within 3 s", "all", "%d of %d, %d never", s.In3s, s.Sent, s.Unanswered)
	return nil
}
