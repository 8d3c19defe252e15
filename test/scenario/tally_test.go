//go:build unix

package scenario

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/test/tally"
)

const (
	// killEvery is the time between two kills.
	killEvery = 2 * time.Second
	// tallyRate is messages a second. They come in bursts of a tenth of a second,
	// so that handlers of many guilds want the same keys at a time.
	tallyRate = 200
	// sumKeys spreads the 20 Increments of a second. Nodes that compete for one key, with a request
	// between read and commit, manage about 10: the others would queue up and outlive four runners.
	sumKeys = 5
)

// sayTally says n messages in random channels of all guilds.
func sayTally(ctx context.Context, w *tally.Want, s *sim.Server, rng *rand.Rand, n int) error {
	const burst = tallyRate / 10
	tick := time.NewTicker(time.Second / 10)
	defer tick.Stop()
	guilds := s.GuildIDs()
	for i := 1; i <= n; i++ {
		if i%burst == 0 {
			select {
			case <-tick.C:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		g := guilds[rng.IntN(len(guilds))]
		channels := s.TextChannels(g)
		m, err := s.Say(sim.Say{Guild: g, Channel: channels[rng.IntN(len(channels))],
			Content: w.Add(i, g.String(), true)})
		if err != nil {
			return err
		}
		if m.Delivered != 1 {
			return fmt.Errorf("message %d reached %d sessions", i, m.Delivered)
		}
	}
	return nil
}

// revive starts again what has ended, and returns how many processes a handler
// had ended. A process that ends on its own account fails the test.
func (c *cluster) revive() (deaths int) {
	c.T.Helper()
	for id, n := range c.Nodes {
		if n.Proc.Alive() {
			continue
		}
		if code := c.WaitExit(id); code != testbot.Died {
			c.T.Fatalf("%s has ended with exit code %d", id, code)
		}
		deaths++
		c.Launch(n)
	}
	return deaths
}

// killing kills a random node every 2 s and starts it again at once, and so what
// handlers have ended, until done is closed.
func (c *cluster) killing(rng *rand.Rand, done <-chan error) (kills, deaths int) {
	c.T.Helper()
	kill, look := time.NewTicker(killEvery), time.NewTicker(10*time.Millisecond)
	defer kill.Stop()
	defer look.Stop()
	ids := slices.Sorted(maps.Keys(c.Nodes))
	for {
		select {
		case err := <-done:
			c.Must(err)
			return kills, deaths + c.revive()
		case <-look.C:
			deaths += c.revive()
		case <-kill.C:
			deaths += c.revive()
			n := c.Nodes[ids[rng.IntN(len(ids))]]
			c.Kill9(n.ID)
			if code := c.WaitExit(n.ID); code == testbot.Died { // its handler was faster
				deaths++
			}
			kills++
			c.Launch(n)
		}
	}
}

// acknowledged waits until no node knows an entry without its Done, and asserts that nothing was given up. It starts
// again what handlers end meanwhile.
func (c *cluster) acknowledged() (deaths int) {
	c.T.Helper()
	wait.Within(c.T, "everything is acknowledged on every node", 10*time.Minute, func() error {
		deaths += c.revive()
		for id := range c.Nodes {
			st, err := c.StatusAt(id)
			if err != nil || len(st.Bots) != 1 || st.Stale || st.Bots[0].Unacked > 0 {
				return fmt.Errorf("%s: %w, stale %v, %+v", id, cmp.Or(err, wait.ErrNotYet), st.Stale, st.Bots)
			}
		}
		return nil
	})
	c.Emptied()
	return deaths
}

// TestCountersAreExactUnderKills has handlers of many guilds add to shared
// counters, update a shared value and race for keys, fail beside others that
// don't, and end their process after an effect, while nodes are killed. What the
// store holds in the end must be what was said, on every node, to the last unit.
func TestCountersAreExactUnderKills(t *testing.T) {
	run(t, func(t *testing.T) {
		messages := 2000 // of which each is two Adds, and every fifth an Update
		if long() {
			messages = 10_000
		}
		seed := newSeed(t)
		c := threeOf(t, testbot.Tally, testcluster.Options(6))
		w, done := tally.New(), make(chan error, 1)
		w.SumKeys = sumKeys
		go func() { done <- sayTally(t.Context(), w, c.Sim, rand.New(rand.NewPCG(seed, 1)), messages) }()
		kills, deaths := c.killing(rand.New(rand.NewPCG(seed, 2)), done)
		deaths += c.acknowledged()
		c.WaitServed()
		c.Unharmed()
		c.SameDigests()
		for id := range c.Nodes {
			items, err := c.Client(id).KVList(t.Context(), "")
			must(t, err)
			if err := w.Store(items); err != nil {
				t.Errorf("%s: %v", id, err)
			}
		}
		hidden, err := w.Ledger(c.Sim.Ledger().Posted())
		if err != nil {
			t.Error(err)
		}
		s := c.Summary()
		t.Logf("FIGURE counters under kill -9 of a random node every %v: %d messages in %d guilds at %d/s: %d Adds, "+
			"%d Updates of one value, "+
			"%d Increments, %d races of %d for a key, %d events with a handler that failed %d times beside one that "+
			"did not; "+
			"%d kills, %d processes ended by a handler between effect and Done; exact on %d nodes; "+
			"%d answers, 0 lost, 0 doubled, %d made invisible by the nonce; IDENTIFYs %d, RESUMEs %d",
			killEvery, messages, len(w.Guilds), tallyRate, 2*messages, tally.Sum(w.Updates),
			(messages+8)/10, len(w.Races), w.Racers, w.Pairs, 2,
			kills, deaths, len(c.Nodes), len(w.Answers), hidden, s.Identifies, s.Resumes)
		if deaths == 0 || kills == 0 {
			t.Errorf("%d kills, %d processes ended by a handler: nothing is shown", kills, deaths)
		}
	})
}
