//go:build linux

// Command bench measures botnode and prints tables in Markdown. It needs nothing but the checkout, and is run in its
// root: it builds the programs, and runs real nodes against the simulator. Other libraries are measured beside them, as
// one process each that nothing replicates: discord.js where Node.js is, discordgo and disgo.
//
//	go run ./test/bench               # all that has a goal or a control; see docs/benchmarks.md
//	go run ./test/bench -only rates -sides three,discord.js -rates 200,2000 -bot OLD,NEW -profile DIR
//
// Figures of a shared machine are noisy: compare ratios of one run.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/discord"
)

func main() { os.Exit(run()) }

// goalParts make the tables of goals, and otherParts are the rest of what can be measured.
var (
	goalParts = "ordinary,handlers,slow,slow-disk,silence,kill,restart,worker-stops,worker-cpu,worker-failover," +
		"one-key,own-keys,sweep,flood,long-reads,restore,own-cpu," + testParts()
	otherParts = "rates,scale,renewal,cycles,firehose,kv,timers,memory,sizes,arrival,cache,snapshot,proxy"
)

// allSides are the names of all ways to run the ordinary bot.
const allSides = "three,one,worker,one-worker,discord.js,discordgo,disgo"

// named reports whether a list with commas has a name.
func named(list, name string) bool { return strings.Contains(","+list+",", ","+name+",") }

// options are the flags that single parts read.
type options struct {
	only, builtin, beside string
	events, members       int
	span                  time.Duration
	sides                 []side
	traffic               []traffic
}

func parseFlags() (o options, err error) {
	flag.StringVar(&o.only, "only", goalParts, "what to measure; there is also "+otherParts)
	flag.StringVar(&peers, "sides", allSides, "who runs the bot")
	seconds := flag.Int("seconds", 6, "how long each rate is measured, at least 2")
	flag.IntVar(&worldGuilds, "guilds", 2000, "guilds of the ordinary bot")
	flag.IntVar(&worldShards, "shards", 2, "its shards")
	asked := flag.String("intents", "all", "its intents, as for botnode start")
	stocks := flag.String("bin", "", "a botnode binary instead of building one; rates takes several in turn")
	bots := flag.String("bot", "", "a binary of test/bench/bot instead of building one; rates takes several in turn")
	flag.StringVar(&setting, "set", "", "KEY=VALUE of the bot's configuration, as for botnode config set")
	flag.BoolVar(&clusterTLS, "tls", false, "have the nodes speak TLS to each other")
	rates := flag.String("rates", "50,0,200,2000,2000p",
		"rates: events a second; with p, nine of ten are presences. scale, renewal and cycles take the first")
	further := flag.Int("further", 0, "rates: handlers of messages that the bot has beyond its four")
	flag.StringVar(&profiles, "profile", "", "rates: a folder for a CPU profile of each node, taken after each rate")
	flag.IntVar(&o.events, "events", 400_000, "firehose, kv: how many events")
	flag.StringVar(&o.builtin, "builtin", "", "firehose: only this bot, of none, ping and raw")
	flag.IntVar(&o.members, "members", 1_000_000, "memory, snapshot, cache: cached members")
	flag.StringVar(&o.beside, "beside", "", "proxy: another one; it reads the variables BIND_IP, PORT and TARGET")
	flag.Parse() //nolint:revive // a part of main
	for name := range strings.SplitSeq(o.only, ",") {
		if all := goalParts + "," + otherParts; !named(all, name) {
			return o, fmt.Errorf("-only: there is no %q; choose of %s", name, all)
		}
	}
	if *seconds < 2 {
		return o, errors.New("-seconds: a measurement needs at least 2")
	}
	if intents, err = discord.ParseIntents(*asked); err != nil {
		return o, fmt.Errorf("-intents: %w", err)
	}
	o.span = time.Duration(*seconds) * time.Second
	botBinary, _, _ = strings.Cut(*bots, ",")
	stockBinary, _, _ = strings.Cut(*stocks, ",")
	if o.sides, err = sidesOf(peers, *bots, *stocks, *further); err != nil {
		return o, err
	}
	o.traffic, err = trafficOf(*rates)
	return o, err
}

// part is one thing that can be measured.
type part struct {
	name string
	run  func() error
}

// results are the tables that the parts fill.
type results struct {
	goals   goals
	keys    keyGoals
	sweep   sweep
	workers workerGoals
	tests   testGoals
	table   table
}

// parts returns those that were asked for.
func (o options) parts(ctx context.Context, r *results) []part {
	g, w, t := &r.goals, &r.workers, &r.table
	all := []part{
		{"ordinary", func() error { return g.ordinary(ctx, o.span) }},
		{"slow", func() error { return g.slow(ctx, o.span) }},
		{"slow-disk", func() error { return g.slowDisk(ctx) }},
		{"handlers", func() error { return g.handlers(ctx, o.span) }},
		{"silence", func() error { return g.silence(ctx) }},
		{"kill", func() error { return g.kill(ctx) }},
		{"restart", func() error { return g.restart(ctx) }},
		{"worker-stops", func() error { return workerStops(ctx, t) }},
		{"worker-cpu", func() error { return w.cpu(ctx, o.span) }},
		{"worker-failover", func() error { return w.failover(ctx) }},
		{"one-key", func() error { return r.keys.contested(ctx, o.span) }},
		{"own-keys", func() error { return r.keys.uncontested(ctx, o.span) }},
		{"long-reads", func() error { return g.longReads(ctx) }},
		{"restore", func() error { return g.restore(ctx) }},
		{"own-cpu", func() error { return g.ownCPU(ctx, o.span) }},
		{"sweep", func() error { return r.sweep.measure(ctx, 2*o.span) }},
		{"flood", func() error { return g.flood(ctx, 10*o.span) }},
		{"rates", func() error { return rates(ctx, o.sides, o.traffic, o.span) }},
		{"scale", func() error { return scale(ctx, t, o.sides, o.traffic[0], o.span) }},
		{"renewal", func() error { return renewal(ctx, t, o.sides, o.traffic[0], o.span) }},
		{"cycles", func() error { return cycles(ctx, t, o.traffic[0], 2) }},
		{"firehose", func() error {
			return errors.Join(throughput(ctx, t, stockBinary, o.builtin, o.events), foreign(ctx, t, o.events))
		}},
		{"kv", func() error { return kv(ctx, t, o.events/4) }},
		{"timers", func() error { return timers(ctx, t) }},
		{"memory", func() error { return memory(ctx, t, stockBinary, o.members) }},
		{"sizes", func() error { return sizes(ctx, t, stockBinary) }},
		{"arrival", func() error { return arrival(ctx, t, stockBinary) }},
		{"cache", func() error { return caches(t, o.members) }},
		{"snapshot", func() error { return snapshots(t, o.members) }},
		{"proxy", func() error { return proxyREST(ctx, t, stockBinary, o.beside) }},
	}
	for _, m := range measuringTests {
		all = append(all, part{m.part, func() error { return r.tests.measure(ctx, m) }})
	}
	return slices.DeleteFunc(all, func(p part) bool { return !named(o.only, p.name) })
}

func run() (code int) {
	o, err := parseFlags()
	if err == nil {
		scratch, err = os.MkdirTemp("", "botnode-bench-")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		return 2
	}
	defer func() { _ = os.RemoveAll(scratch) }()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()

	fmt.Fprintf(os.Stderr, "%s, %d CPUs, %s\n", runtime.Version(), runtime.NumCPU(), runtime.GOARCH)
	r := &results{goals: goals{sides: map[string]*figures{}}}
	for _, p := range o.parts(ctx, r) {
		begun := time.Now()
		fmt.Fprintln(os.Stderr, p.name)
		switch err := p.run(); {
		case errors.Is(err, errMissing):
			fmt.Fprintf(os.Stderr, "  skipped: %v\n", err)
		case err != nil:
			fmt.Fprintf(os.Stderr, "bench: %s: %v\n", p.name, err)
			code = 1
		}
		fmt.Fprintf(os.Stderr, "  %s took %.0f s\n", p.name, time.Since(begun).Seconds())
		if ctx.Err() != nil {
			break
		}
	}
	r.goals.print(os.Stdout)
	r.keys.print(os.Stdout)
	r.sweep.print(os.Stdout)
	r.workers.print(os.Stdout)
	r.tests.print(os.Stdout)
	r.table.print(os.Stdout)
	return code
}
