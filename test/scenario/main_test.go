//go:build unix

package scenario

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testcluster"
)

var (
	processesFlag = flag.Bool("processes", false, "run on real processes, to measure on a quiet machine")
	roundsFlag    = flag.Int("rounds", 0, "rounds of each repeated scenario, with the loads of the published figures")
	seedFlag      = flag.Uint64("seed", 0, "seed of what is killed and said; 0 is a new one")
)

func TestMain(m *testing.M) {
	os.Exit(testcluster.Main(m, busyBot, eagerBot, failingBot, loadBot, publicBot, roleBot))
}

// run runs a scenario.
func run(t *testing.T, f func(*testing.T)) {
	t.Helper()
	if *processesFlag {
		f(t)
		return
	}
	t.Parallel()
	simtest.Run(t, f)
}

// long reports whether the loads of the published figures are asked for.
func long() bool { return *roundsFlag > 0 }

// rounds is how often a repeated scenario runs.
func rounds() int { return max(1, *roundsFlag) }

// few is how often a scenario of long rounds runs.
func few() int { return min((rounds()+1)/2, 10) }

// newSeed returns the seed of a test, and prints the flag that repeats it.
func newSeed(t *testing.T) uint64 {
	seed := cmp.Or(*seedFlag, rand.Uint64())
	t.Logf("-seed %d", seed)
	return seed
}

// cluster has this package's own verbs, too.
type cluster struct{ *testcluster.Cluster }

func newCluster(t *testing.T, o sim.Options) *cluster {
	t.Helper()
	var system testcluster.System = testcluster.Real{}
	if !*processesFlag {
		system = testcluster.NewVirtual(t)
		all, discord := []int{1, 2, 3}, []int{testcluster.Discord}
		system.Break(memnet.Fault{From: all, To: discord, Link: memnet.Link{Delay: o.RoundTrip / 2}})
		system.Break(memnet.Fault{From: discord, To: all, Link: memnet.Link{Delay: o.RoundTrip / 2}})
		o.RoundTrip = 0 // the simulator's own delay needs the kernel's sockets
	}
	c := testcluster.New(t, system, o)
	if long() {
		c.PingRate *= 2
	}
	return &cluster{c}
}

// Beside returns another cluster without nodes, on the same Discord.
func (c *cluster) Beside() *cluster { return &cluster{c.Cluster.Beside()} }

// threeOf starts three nodes of a bot.
func threeOf(t *testing.T, bot testbot.Bot, o sim.Options) *cluster {
	t.Helper()
	c := newCluster(t, o)
	c.Program.Bot = bot
	c.Three()
	return c
}

// keepGlobalLimit has the nodes keep Discord's limit of 50 requests a second from the start.
func (c *cluster) keepGlobalLimit() {
	bots := fmt.Sprintf("bots: {default: {discord_api: %q, rest_per_second: 50}}\n", c.Sim.APIURL())
	c.Config = c.File("botnode.yaml", bots)
}

// killed kills a node under load.
func (c *cluster) killed(id string) testcluster.Round {
	c.T.Helper()
	return c.Load(3*time.Second, func() { c.Kill9(id) })
}

// report prints what rounds measured, and asserts that in none of them a shard was silent for longer than most.
func (c *cluster) report(what string, most time.Duration, rounds ...testcluster.Round) {
	c.T.Helper()
	repeats := 0
	var whole, worst []time.Duration
	for _, r := range rounds {
		whole, worst, repeats = append(whole, r.Whole), append(worst, r.Worst), repeats+r.Repeats
	}
	s := c.Sim.Ledger().Summary()
	c.T.Logf("FIGURE %s: %d rounds at %d pings/s: the shard hit was silent for %s, the whole bot for %s; "+
		"%d pings: %d lost, %d doubled; answers made invisible by the nonce: %d; "+
		"ping to pong p50 %.1f ms, p99 %.1f ms; IDENTIFYs %d, RESUMEs %d",
		what, len(rounds), c.PingRate, spread(worst), spread(whole), s.Sent, len(s.Unanswered), len(s.Duplicated),
		repeats, s.P50MS, s.P99MS, s.Identifies, s.Resumes)
	c.AtMost("the silence at "+what, slices.Max(worst), most)
}

// spread shows the median and the largest of some times.
func spread(d []time.Duration) string {
	d = slices.Sorted(slices.Values(d))
	ms := func(i int) float64 { return d[i].Seconds() * 1000 }
	return fmt.Sprintf("median %.1f ms, p90 %.1f ms, max %.1f ms", ms(len(d)/2), ms(len(d)*9/10), ms(len(d)-1))
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
