//go:build linux

// Command bench measures botnode and prints a table. It needs nothing but the
// checkout: it builds the binary, runs three real nodes on loopback against the
// simulator, and measures the state machine alone for what needs no cluster.
// The simulator takes as long for a request as Discord: a message shows when half
// of that is over, and so do the times of answers begin. Other libraries are
// measured beside it, as one process each that nothing replicates: discord.js where
// Node.js is, discordgo and disgo.
//
// A bot of its own (test/bench/bot) shows what handlers and their store cost.
//
//	go run ./test/bench [-only cluster,foreign,pings,commands,idle,deaths,disk,handlers,kv,timers,memory,sizes,arrival,cache,snapshot,proxy] [-events 400000]
//
// Figures of a shared machine are noisy: compare ratios, and quote medians of
// several runs.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"time"
)

func main() { os.Exit(run()) }

// parts are the names of all that can be measured.
const parts = "rates,cluster,foreign,deaths,kv,timers,memory,sizes,arrival,cache,snapshot,proxy"

// allSides are the names of all ways to run the ordinary bot.
const allSides = "three,one,worker,discord.js,discordgo,disgo"

// named reports whether a list with commas has a name.
func named(list, name string) bool { return strings.Contains(","+list+",", ","+name+",") }

func run() int {
	only := flag.String("only", "rates", "what to measure, of "+parts)
	events := flag.Int("events", 400_000, "events of the throughput run")
	members := flag.Int("members", 1_000_000, "cached members of the memory, snapshot and cache runs")
	bin := &stockBinary
	flag.StringVar(bin, "bin", "", "a botnode binary to measure instead of building one")
	builtin := flag.String("builtin", "", "measure the throughput of this bot only: none, ping or raw")
	bots := flag.String("bot", "", "binaries of test/bench/bot to measure in turn; an empty name is the checkout's")
	flag.StringVar(&peers, "sides", allSides, "who runs the bot")
	rateList := flag.String("rates", "0,50,200,2000,2000p", "events a second; with p, nine of ten are presences")
	further := flag.Int("further", 0, "handlers of messages that the bot has beyond its four")
	seconds := flag.Int("seconds", 10, "how long each rate is measured")
	flag.IntVar(&worldGuilds, "guilds", 2000, "guilds of the ordinary bot")
	flag.IntVar(&worldShards, "shards", 2, "its shards")
	flag.StringVar(&profiles, "profile", "", "a folder for a CPU profile of each node, taken after each rate")
	flag.StringVar(&setting, "set", "", "KEY=VALUE of the bot's configuration, as for botnode config set")
	flag.BoolVar(&clusterTLS, "tls", false, "have the nodes of the cluster runs speak TLS to each other")
	beside := flag.String("beside", "", "another REST proxy to measure beside the node's: a program that reads BIND_IP, PORT and TARGET from its environment")
	flag.Parse() //nolint:revive // run is main, but for the exit code
	botBinary, _, _ = strings.Cut(*bots, ",")
	sides, errSides := sidesOf(peers, *bots, *further)
	traffic, errRates := trafficOf(*rateList)
	var err error
	scratch, err = os.MkdirTemp("", "botnode-bench-")
	defer func() { _ = os.RemoveAll(scratch) }()
	if err := errors.Join(errSides, errRates, err); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		return 2
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()

	fmt.Fprintf(os.Stderr, "%s, %d CPUs, %s\n", runtime.Version(), runtime.NumCPU(), runtime.GOARCH)
	t := &table{}
	steps := []struct {
		name string
		run  func(context.Context, *table) error
	}{
		{"rates", func(ctx context.Context, _ *table) error {
			return rates(ctx, sides, traffic, time.Duration(*seconds)*time.Second)
		}},
		{"cluster", func(ctx context.Context, t *table) error { return throughput(ctx, t, *bin, *builtin, *events) }},
		{"foreign", func(ctx context.Context, t *table) error { return foreign(ctx, t, *events) }},
		{"deaths", func(ctx context.Context, t *table) error { return deaths(ctx, t, *bin) }},
		{"kv", func(ctx context.Context, t *table) error { return kv(ctx, t, *events/4) }},
		{"timers", timers},
		{"memory", func(ctx context.Context, t *table) error { return memory(ctx, t, *bin, *members) }},
		{"sizes", func(ctx context.Context, t *table) error { return sizes(ctx, t, *bin) }},
		{"arrival", func(ctx context.Context, t *table) error { return arrival(ctx, t, *bin) }},
		{"cache", func(_ context.Context, t *table) error { return caches(t, *members) }},
		{"snapshot", func(_ context.Context, t *table) error { return snapshots(t, *members) }},
		{"proxy", func(ctx context.Context, t *table) error { return proxyREST(ctx, t, *bin, *beside) }},
	}
	for name := range strings.SplitSeq(*only, ",") {
		if !named(parts, name) {
			fmt.Fprintf(os.Stderr, "bench: -only: there is no %q; choose of %s\n", name, parts)
			return 2
		}
	}
	code := 0
	for _, s := range steps {
		if !named(*only, s.name) {
			continue
		}
		fmt.Fprintln(os.Stderr, s.name)
		if err := s.run(ctx, t); err != nil {
			fmt.Fprintf(os.Stderr, "bench: %s: %v\n", s.name, err)
			code = 1
		}
	}
	t.print(os.Stdout)
	return code
}
