//go:build linux

package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
)

const (
	// crowd is the number of members of the large guild, whose arrival must not hold up the other guilds.
	crowd = 50_000
	// arrivals is how often the large guild comes. Each arrival alternates with a time in which no guild comes.
	arrivals = 7
)

// pingOptions returns a Discord with many guilds, since the events of one guild are handled in order.
func pingOptions() sim.Options {
	return sim.Options{
		Shards: 1, Guilds: 100, GlobalLimit: -1, NoRouteLimits: true, Switches: sim.Switches{NoEcho: true},
	}
}

// arrival measures how long the pings of other guilds wait once a very large guild has come. The pings on the large
// guild's shard are queued behind it in the connection.
func arrival(ctx context.Context, t *table, bin string) error {
	o := pingOptions()
	o.Latency = -1
	o.Shards = 2
	o.MaxConcurrency = 2
	o.Presences = crowd // Discord sends the members who are online
	return compare(ctx, t, stock(bin, "ping"), libraries, o, func(c *cluster, t column) error {
		return c.arrival(ctx, t)
	})
}

func (c *cluster) arrival(ctx context.Context, t column) error {
	if err := c.sim.RunLoad(ctx, sim.Load{Kind: "ping", Rate: 100, Seconds: warmUp.Seconds()}); err != nil {
		return err
	}
	var quiet, same, other, gone []float64
	for range arrivals {
		var large sim.ID
		var took [3][2]float64
		for i, happen := range []func() error{
			func() error { return nil },
			func() error {
				large = c.sim.AddGuild(crowd)
				return nil
			},
			func() error { return c.sim.RemoveGuild(large) },
		} {
			pings, err := c.pingsAfter(ctx, happen)
			if err != nil {
				return err
			}
			took[i] = slowest(pings, large)
		}
		quiet = append(quiet, max(took[0][0], took[0][1]))
		gone = append(gone, max(took[2][0], took[2][1]))
		same = append(same, took[1][0])
		other = append(other, took[1][1])
	}
	what := fmt.Sprintf("slowest answer while a guild of %d members comes", crowd)
	t.add(what+", on its shard", "quiet + 20 ms", "%.0f ms", median(same))
	t.add(what+", on another", "quiet + 20 ms", "%.0f ms", median(other))
	t.add("slowest answer while that guild is removed", "", "%.0f ms", median(gone))
	t.add("slowest answer while nothing else happens", "", "%.0f ms", median(quiet))
	return nil
}

// pingsAfter returns the pings of the seconds after something has happened, once they have their answers.
func (c *cluster) pingsAfter(ctx context.Context, happen func() error) ([]sim.Ping, error) {
	if err := happen(); err != nil {
		return nil, err
	}
	begun := time.Now() // making a guild holds up the simulator itself
	if err := c.sim.RunLoad(ctx, sim.Load{Kind: "ping", Rate: 100, Seconds: 3}); err != nil {
		return nil, err
	}
	late, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	err := c.sim.Ledger().WaitAnswered(late)
	return slices.DeleteFunc(c.sim.Ledger().Pings(), func(p sim.Ping) bool { return p.At.Before(begun) }), err
}

// slowest returns the milliseconds of the slowest answer to any guild but the large one: first on the large guild's
// shard, then on the other shard.
func slowest(pings []sim.Ping, large sim.ID) (took [2]float64) {
	for _, p := range pings {
		if i := shardOf(p.Guild) ^ shardOf(large); p.Guild != large {
			took[i] = max(took[i], ms(p.Answered.Sub(p.At)))
		}
	}
	return took
}

// shardOf returns the shard of a guild, of two.
func shardOf(guild sim.ID) int { return discord.ShardOf(discord.Snowflake(guild), 2) }
