//go:build clients

package clients

import (
	"fmt"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestRunningBotMovesOver has a bot that is connected to Discord itself go on at the proxy, as
// docs/proxy.md says: both run for a moment, and users see one answer to each message.
func TestRunningBotMovesOver(t *testing.T) {
	t.Parallel()
	c := trio(t, true)
	direct := []string{"API=" + strings.TrimSuffix(c.Sim.APIURL(), "/v10"), "TOKEN=" + c.Sim.Token()}
	c.move(t, "over", direct, c.at(c.public.addr()))
	c.move(t, "back", c.at(c.public.addr()), direct)
}

// move starts a bot in one environment, and under load a copy of it in another, before it ends the first.
func (c *cluster) move(t *testing.T, way string, from, to []string) {
	t.Helper()
	l := libraries[0]
	t.Run(way, func(t *testing.T) {
		start := func(env []string) *client {
			cl := launch(t, l, t.TempDir(), append(env, "TAG="+l.name)...)
			t.Cleanup(cl.proc.Close)
			wait.For(t, "the bot has all guilds", func() error { return cl.hasGuilds(len(c.Sim.GuildIDs())) })
			return cl
		}
		b, old := newBook(c.Sim), start(from)
		b.from = len(c.Sim.Ledger().PostedFrom(0))
		c.load(b, []*client{old}, size(1500, 150), rate, func() {
			moved := start(to)
			wait.Until(t, "both have answered", func() bool { return len(moved.tally().sent) >= 10 })
			// The old one may be behind, with messages that came before the new one was there.
			overlap := moved.tally().got
			wait.For(t, "the old one has reached the overlap", func() error { return hasAll(old.tally().got, overlap) })
			begun := old.tally().got
			wait.For(t, "the old one has answered", func() error { return hasAll(old.tally().sent, begun) })
			old.end(t)
		})
		hidden := 0
		for x, a := range b.asks {
			if a.visible != 1 {
				t.Errorf("ping %s has %d answers", x, a.visible)
			}
			hidden += a.hidden
		}
		if hidden == 0 {
			t.Error("the two never ran at once")
		}
		t.Logf("FIGURE a bot moves %s: %d pings, all answered once; %d second answers hidden by their nonce", way, len(b.asks), hidden)
	})
}

// hasAll returns an error unless all of the wanted pings are among those in have.
func hasAll(have, want map[string]int) error {
	for ping := range want {
		if have[ping] == 0 {
			return fmt.Errorf("%s is missing", ping)
		}
	}
	return nil
}
