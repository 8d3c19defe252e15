//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"syscall"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// manyShards is for bots so large that with fewer shards they would begin to grow.
const manyShards = 64

// size is a bot of guilds that are all alike.
type size struct {
	guilds, members, channels, shards int
	memory, start, answer             string // aims
}

// sizes measures what a node needs for bots of several sizes, and how soon one that was ended has
// caught up.
func sizes(ctx context.Context, t *table, bin string) error {
	for _, s := range []size{
		{guilds: 1_000, members: 100, channels: 10, shards: manyShards},
		{guilds: 10_000, members: 100, channels: 10, shards: manyShards},
		{guilds: 100_000, members: 10, channels: 5, shards: 100, memory: "400 MB", start: "3 s", answer: "2 ms"},
	} {
		if err := s.measure(ctx, t, bin); err != nil {
			return fmt.Errorf("%d guilds: %w", s.guilds, err)
		}
		if err := s.peers(ctx, t); err != nil {
			return fmt.Errorf("%d guilds: %w", s.guilds, err)
		}
	}
	return nil
}

// peers measures the other libraries. Unless its user asks for more, a bot is sent the members of small
// guilds alone.
func (s size) peers(ctx context.Context, t *table) error {
	if s.members > smallGuild {
		return nil
	}
	return beside(ctx, t, libraries, s.world(), func(c *cluster, t column) error {
		err := c.answered(ctx, s.shards)
		if errors.Is(err, context.DeadlineExceeded) { // its connections hold what it hasn't taken yet
			t.add(s.String()+startTime, "", "over %.0f s", time.Since(c.begun).Seconds())
			return nil
		}
		if err != nil {
			return err
		}
		took := time.Since(c.begun)
		p := c.nodes[0]
		t.add(s.String()+startTime, "", "%.1f s", took.Seconds())
		t.add(s.String()+residentMemory, "", "%.0f MB, at most %.0f",
			float64(p.settled(ctx))/1e6, float64(p.peak())/1e6)
		return nil
	})
}

// What is measured of a bot with many guilds.
const (
	residentMemory = "resident memory of a process"
	startTime      = "from a new start until it has taken all events"
)

// world is a Discord with these guilds.
func (s size) world() sim.Options {
	return sim.Options{
		Guilds: s.guilds, Members: s.members, Channels: s.channels, VoiceChannels: -1, Presences: 1, Shards: s.shards,
		MaxConcurrency:    s.shards,
		MaxGuildsPerShard: s.guilds, KeepSent: 1, GlobalLimit: -1, Bare: true,
	}
}

func (s size) String() string {
	return fmt.Sprintf("%d guilds of %d members and %d channels: ", s.guilds, s.members, s.channels)
}

func (s size) measure(ctx context.Context, t *table, bin string) error {
	p := stock(bin, "none")
	p.nodes = 1
	c, err := newCluster(ctx, p, s.world())
	if err != nil {
		return err
	}
	defer c.close()
	if err := c.until(ctx, 4*time.Minute, func() bool { return c.caughtUp(c.nodes[0]) }); err != nil {
		return fmt.Errorf("guilds not cached in time: %w", err)
	}
	what := s.String()
	node := c.nodes[0]
	if got, want := node.members(), s.guilds*s.members; got < want-want/100 {
		return fmt.Errorf("%d members are cached, want %d", got, want)
	}
	t.add(what+residentMemory, s.memory, "%.0f MB, at most %.0f",
		float64(node.settled(ctx))/1e6, float64(node.peak())/1e6)
	for _, path := range []string{"/v1/status", "/metrics"} {
		t.of(ours, "").add(what+"GET "+path, s.answer, "%.1f ms", float64(node.answers(path).Microseconds())/1000)
	}
	took, err := c.again(ctx, node)
	if err != nil {
		return err
	}
	t.add(what+startTime, s.start, "%.1f s", took.Seconds())
	t.add(what+"resident memory after that", "", "%.0f MB", float64(node.settled(ctx))/1e6)
	return nil
}

// members returns how many members a node caches.
func (p *proc) members() int { return int(p.metrics().sum("botnode_cache_objects", `kind="members"`)) }

// answers returns the median time that a node takes to answer a request.
func (p *proc) answers(path string) time.Duration {
	var all []time.Duration
	for range 15 {
		begun := time.Now()
		if res, err := http.Get("http://" + p.http + path); err == nil {
			_ = res.Body.Close()
		}
		all = append(all, time.Since(begun))
	}
	slices.Sort(all)
	return all[len(all)/2]
}

// again ends a node in order, starts it again and returns how long it takes to catch up.
func (c *cluster) again(ctx context.Context, p *proc) (time.Duration, error) {
	if err := p.Signal(syscall.SIGTERM); err != nil {
		return 0, err
	}
	<-p.Done()
	begun := time.Now()
	if err := p.start(); err != nil {
		return 0, err
	}
	err := c.until(ctx, 2*time.Minute, func() bool { return c.status(p).Health == "ok" && c.caughtUp(p) })
	return time.Since(begun), err
}
