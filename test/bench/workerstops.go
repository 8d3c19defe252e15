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

const (
	stopRounds = 5
	stopRate   = 20 // messages a second, well below Discord's global limit, so that a backlog can shrink
	// stopSpan is how long the load of one round lasts. The stop comes after its first second.
	stopSpan = 15 * time.Second
)

// stopWorld is a small bot's Discord, with its rate limits.
func stopWorld() sim.Options {
	o := sim.Options{Varied: true, Guilds: 50, Members: 100, Shards: 1}
	o.NoEcho = true
	return o
}

// workerStops measures what the users of a discord.js bot see of a crash: with botnode's default settings, and under a
// supervisor that restarts the bot at once.
func workerStops(ctx context.Context, t *table) error {
	p, err := worker(ctx)
	if err != nil {
		return err
	}
	p.apart = true
	p.hasHomes = true
	c, err := ready(ctx, func() (*cluster, error) { return newCluster(ctx, p, stopWorld()) })
	if err != nil {
		return err
	}
	var plug func()
	unplug := func(victim *proc) error {
		plug = c.unplug(slices.Index(c.nodes, victim))
		return nil
	}
	replug := func(*proc) error {
		plug()
		return nil
	}
	err = errors.Join(
		c.stops(ctx, t, "a worker: kill -9 of its process", fault{begin: (*proc).killWorker}),
		c.stops(ctx, t, "a worker: kill -9 of its node", fault{begin: (*proc).Kill, end: (*proc).start}),
		c.stops(ctx, t, "a worker: its machine drops off the network", fault{begin: unplug, end: replug}),
	)
	c.close()
	if err != nil {
		return err
	}
	if c, err = ready(ctx, func() (*cluster, error) { return alone(ctx, discordJS, stopWorld()) }); err != nil {
		return err
	}
	defer c.close()
	restart := func(p *proc) error { return errors.Join(p.Kill(), p.start()) }
	return c.stops(ctx, t, "without botnode: kill -9", fault{begin: restart})
}

// ready starts a cluster, and waits until its bot answers. After an error it closes the cluster.
func ready(ctx context.Context, start func() (*cluster, error)) (*cluster, error) {
	c, err := start()
	if err != nil {
		return nil, err
	}
	if _, err = c.runsTheBot(ctx); err == nil {
		err = c.answered(ctx, 20)
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// runsTheBot waits until the bot has no backlog, and returns its node, or the library's process.
func (c *cluster) runsTheBot(ctx context.Context) (*proc, error) {
	if c.library {
		return c.nodes[0], nil
	}
	var w workerStatus
	lags := func(p *proc) bool { return !c.caughtUp(p) || c.status(p).Stale }
	err := c.until(ctx, time.Minute, func() bool {
		w = c.workerStatus()
		return w.State == "active" && w.Unfinished == 0 && !slices.ContainsFunc(c.nodes, lags)
	})
	if err != nil {
		return nil, fmt.Errorf("the worker is %+v: %w\n%s", w, err, c.logs())
	}
	return c.nodes[slices.IndexFunc(c.nodes, func(p *proc) bool { return p.id == w.Node })], nil
}

// stops makes a fault several times, and adds what users have seen.
func (c *cluster) stops(ctx context.Context, t *table, what string, f fault) error {
	var all deaths
	for range stopRounds {
		victim, err := c.runsTheBot(ctx)
		if err != nil {
			return err
		}
		if err := c.death(ctx, &all, stopRate, stopSpan, func() error { return f.begin(victim) }); err != nil {
			return err
		}
		if f.end != nil {
			if err := f.end(victim); err != nil {
				return err
			}
		}
	}
	t.add(what+": the longest silence", "", "%s ms", withRange(all.silence, 0))
	t.add(what+": the slowest answer", "", "%s ms", withRange(all.slowest, 0))
	t.add(what+": messages without an answer", "", "%s", withRange(all.lost, 0))
	return nil
}
