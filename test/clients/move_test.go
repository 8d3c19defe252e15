//go:build clients

package clients

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// TestRunningBotMovesOver has a bot that is connected to Discord itself go on at the proxy, as
// docs/proxy.md says: both run for a moment, and users see one answer to each message.
func TestRunningBotMovesOver(t *testing.T) {
	t.Parallel()
	c := trio(t, true)
	c.move("over", "API="+strings.TrimSuffix(c.sim.APIURL(), "/v10"), "TOKEN="+c.sim.Token(),
		"API=http://"+c.public.addr()+"/api", "TOKEN="+c.key)
	c.move("back", "API=http://"+c.public.addr()+"/api", "TOKEN="+c.key,
		"API="+strings.TrimSuffix(c.sim.APIURL(), "/v10"), "TOKEN="+c.sim.Token())
}

// move starts a bot at one place, and under load another copy of it at another, before it ends the first.
func (c *cluster) move(way string, fromAPI, fromToken, toAPI, toToken string) {
	c.t.Helper()
	l := libraries[0]
	c.t.Run(way+"/"+l.name, func(t *testing.T) {
		start := func(env ...string) *client {
			cl := launch(t, l, t.TempDir(), append(env, "TAG="+l.name)...)
			t.Cleanup(cl.proc.Close)
			c.poll("the bot has all guilds", 40*time.Second, func() error {
				if tally := cl.tally(); !tally.ready || tally.guilds != len(c.sim.GuildIDs()) {
					return fmt.Errorf("%v", &tally)
				}
				return nil
			})
			return cl
		}
		b, old := newBook(c.sim), start(fromAPI, fromToken)
		b.from = len(c.sim.Ledger().PostedFrom(0))
		c.load(b, []*client{old}, size(1500, 700), rate, func() {
			moved := start(toAPI, toToken)
			c.poll("both have answered", 10*time.Second, func() error {
				if moved.tally().sent == nil || len(moved.tally().sent) < 10 {
					return fmt.Errorf("the new one has answered %d", len(moved.tally().sent))
				}
				return nil
			})
			// The old one may be behind, with messages that came before the new one was there.
			overlap := moved.tally().got
			c.poll("the old one has reached the overlap", 10*time.Second, func() error {
				return hasAll(old.tally().got, overlap)
			})
			begun := old.tally().got
			c.poll("the old one has answered", 10*time.Second, func() error { return hasAll(old.tally().sent, begun) })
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
