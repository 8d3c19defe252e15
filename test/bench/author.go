//go:build linux

package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// botBinary and stockBinary are the paths of prebuilt binaries of test/bench/bot and cmd/botnode. If a path is "", the
// bench builds the binary.
var botBinary, stockBinary string

// benchBot is the program of test/bench/bot with a number of further handlers.
func benchBot(handlers int, work string) program {
	return program{
		bin: botBinary, pkg: "./test/bench/bot",
		env: []string{"BENCH_HANDLERS=" + strconv.Itoa(handlers), "BENCH_WORK=" + work},
	}
}

// spent is what a number of events cost a cluster.
type spent struct {
	events int
	took   time.Duration
	cpu    time.Duration // of the nodes together
}

func (s spent) rate() float64 { return float64(s.events) / s.took.Seconds() }

// each is the CPU of an event in microseconds.
func (s spent) each() float64 { return float64(s.cpu.Microseconds()) / float64(s.events) }

// spend measures what events cost a cluster that runs p. It first sends half as many events to warm the cluster up.
func spend(ctx context.Context, p program, guilds, events int) (spent, error) {
	o := firehoseOptions()
	o.Guilds = guilds
	c, err := newCluster(ctx, p, o)
	if err != nil {
		return spent{}, err
	}
	defer c.close()
	if err := c.flood(ctx, events/2); err != nil {
		return spent{}, err
	}
	cpu := c.cpu()
	begun := time.Now()
	err = c.flood(ctx, events)
	return spent{events: events, took: time.Since(begun), cpu: c.cpu() - cpu}, err
}

// readsEach is how many keys a handler of the bench bot's work "read" reads.
const readsEach = 100

// The numbers of guilds in the runs. The events of a guild are handled in order, so each is committed before the next
// begins. The store's throughput therefore depends on how many guilds are busy.
const (
	fewGuilds  = 60
	manyGuilds = 1000
)

// kv measures the store as handlers use it: a write commits with the handler's acknowledgement, and each read becomes a
// condition of that commit.
func kv(ctx context.Context, t *table, events int) error {
	for _, guilds := range []int{fewGuilds, manyGuilds} {
		write, err := spend(ctx, benchBot(1, "write"), guilds, events/4)
		if err != nil {
			return err
		}
		t.add(fmt.Sprintf("store writes/s from handlers of %d guilds, 100 bytes, one an event", guilds), "", "%.0f",
			write.rate())
		t.add("CPU an event with a write, three nodes together", "", "%.1f us", write.each())
	}
	read, err := spend(ctx, benchBot(1, "read"), manyGuilds, events/10)
	if err != nil {
		return err
	}
	t.add(fmt.Sprintf("store reads/s from handlers of %d guilds, 100 an event", manyGuilds), "", "%.0f",
		readsEach*read.rate())
	t.add("CPU a read with its check at the commit, three nodes together", "", "%.2f us", read.each()/readsEach)
	return nil
}

// smallGuild is the largest guild of which Discord sends all members by itself
// (events/gateway.mdx, large_threshold).
const smallGuild = 50

// Bytes of a membership in the cache of twilight, a library in Rust, as its users report them. It isn't run here.
const twilightLeast, twilightMost = 250, 350

// memory measures a node without and with members in its cache. One node is enough, since each node of a cluster has
// the same cache.
func memory(ctx context.Context, t *table, bin string, members int) error {
	p := stock(bin, "none")
	p.nodes = 1
	idle, err := newCluster(ctx, p, sim.Options{})
	if err != nil {
		return err
	}
	t.add("resident memory of a node with two guilds", "<= 50 MB", "%.0f MB", float64(idle.nodes[0].rss())/1e6)
	idle.close()

	s := size{guilds: members / smallGuild, members: smallGuild, channels: 1, shards: 16, memory: "400 MB, then 250"}
	if err := s.measure(ctx, t, bin); err != nil {
		return err
	}
	t.of("twilight (published)", "").add(s.String()+residentMemory, "", "%d to %d MB of cache",
		members*twilightLeast/1e6, members*twilightMost/1e6)
	return s.peers(ctx, t)
}
