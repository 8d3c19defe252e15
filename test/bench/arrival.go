//go:build linux

package main

import (
	"context"
	"fmt"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
)

const (
	// crowd is the members of the guild whose arrival the others are to survive.
	crowd = 50_000
	// arrivals is how often it comes, in turns with a time in which nothing does.
	arrivals = 3
)

// arrival measures how long pings of other guilds wait once a very large guild has come. On its own
// shard they stand behind it in the connection.
func arrival(ctx context.Context, t *table, bin string) error {
	o := pingOptions()
	o.Latency, o.Shards, o.MaxConcurrency, o.Presences = -1, 2, 2, crowd // Discord names those who are online
	return compare(ctx, t, stock(bin, "ping"), libraries, o, func(c *cluster, t column) error { return c.arrival(ctx, t) })
}

func (c *cluster) arrival(ctx context.Context, t column) error {
	if err := c.sim.RunLoad(ctx, sim.Load{Kind: "ping", Rate: 100, Seconds: warmUp.Seconds()}); err != nil {
		return err
	}
	var quiet, same, other []float64
	for range arrivals {
		a, b, err := c.slowest(ctx, false)
		if err != nil {
			return err
		}
		quiet = append(quiet, max(a, b))
		if a, b, err = c.slowest(ctx, true); err != nil {
			return err
		}
		same, other = append(same, a), append(other, b)
	}
	what := fmt.Sprintf("slowest answer in five seconds in which a guild of %d members comes", crowd)
	t.add(what+", on its shard", "", "%.0f ms", median(same))
	t.add(what+", on another", "quiet + 20 ms", "%.0f ms", median(other))
	t.add("slowest answer in five quiet seconds", "", "%.0f ms", median(quiet))
	return nil
}

// slowest returns how many milliseconds the slowest ping of five seconds took to be answered, on the
// shard of a guild that comes if it does, and on the other one.
func (c *cluster) slowest(ctx context.Context, comes bool) (same, other float64, err error) {
	running, large := c.sim.StartLoad(sim.Load{Kind: "ping", Rate: 100, Seconds: 5}), sim.ID(0)
	if comes {
		large = c.sim.AddGuild(crowd)
	}
	begun := time.Now() // making the guild holds up the simulator itself
	if err := running.Wait(); err != nil {
		return 0, 0, err
	}
	late, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := c.sim.Ledger().WaitAnswered(late); err != nil {
		return 0, 0, err
	}
	for _, p := range c.sim.Ledger().Pings() {
		switch took := ms(p.Answered.Sub(p.At)); {
		case p.At.Before(begun) || p.Guild == large:
		case shardOf(p.Guild) == shardOf(large):
			same = max(same, took)
		default:
			other = max(other, took)
		}
	}
	if comes {
		err = c.sim.RemoveGuild(large)
	}
	return same, other, err
}

// shardOf returns the shard of a guild, of two.
func shardOf(guild sim.ID) int { return discord.ShardOf(discord.Snowflake(guild), 2) }
