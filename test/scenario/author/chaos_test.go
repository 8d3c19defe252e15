package author

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// Nodes are killed at random under a load of pings, and start again: no ping
// is lost, none answered twice, and no session begun anew.
func TestRandomKillsLoseAndDoubleNothing(t *testing.T) {
	const shards = 3
	length := 20 * time.Second
	if testing.Short() {
		length = 3 * time.Second
	}
	for name, disk := range map[string]bool{"memory": false, "disk": true} {
		simtest.Sub(t, name, func(t *testing.T) {
			c := start(t, pinger, setup{nodes: 3, disk: disk, discord: sim.Options{Shards: shards, Guilds: 80}})
			load := c.sim.StartLoad(sim.Load{Kind: "ping", Rate: 100})
			for end := time.Now().Add(length); time.Now().Before(end); {
				id := c.Nodes()[rand.IntN(3)]
				c.Kill(id)
				time.Sleep(rand.N(60 * time.Millisecond)) // the others have got to whatever they do about it
				c.restart(id)
			}
			must(t, load.Stop())
			c.settle()
			sum := c.sim.Ledger().Summary()
			t.Logf("%d pings, %d answers made invisible, %d resumes; longest silence %v ms",
				sum.Sent, sum.Deduped, sum.ResumesOK, sum.LongestSilenceMS)
			if len(sum.Unanswered) > 0 || len(sum.Duplicated) > 0 || sum.Sent == 0 || sum.Undeliverable > 0 {
				t.Errorf("of %d pings, unanswered: %v, answered twice: %v, undeliverable: %d",
					sum.Sent, sum.Unanswered, sum.Duplicated, sum.Undeliverable)
			}
			if sum.Identifies != shards {
				t.Errorf("%d IDENTIFYs for %d shards", sum.Identifies, shards)
			}
		})
	}
}

// pinger answers messages that begin with !ping.
func pinger() *botnode.Bot {
	b := botnode.New()
	botnode.On(b, "ping", func(c *botnode.Context, e gateway.EventMessageCreate) error {
		if rest, ok := strings.CutPrefix(e.Content, "!ping"); ok && !e.Author.Bot {
			return c.Reply("pong" + rest)
		}
		return nil
	})
	return b
}
