package author

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// giveaways draws a winner for "draw GIVEAWAY", among those who wrote "enter GIVEAWAY" until then.
// It marks the message between what it reads and what it writes, so that others come in between.
func giveaways(drawn *atomic.Int64) *botnode.Bot {
	b := botnode.New()
	botnode.On(b, "enter", func(c *botnode.Context, e gateway.EventMessageCreate) error {
		name, ok := strings.CutPrefix(e.Content, "enter ")
		if !ok {
			return nil
		}
		return c.KV().Put("entries/"+name+"/"+e.ID.String(), nil)
	})
	botnode.On(b, "draw", func(c *botnode.Context, e gateway.EventMessageCreate) error {
		name, ok := strings.CutPrefix(e.Content, "draw ")
		if !ok {
			return nil
		}
		drawn.Add(1)
		var entries []string
		for key := range c.KV().Range(botnode.Range{Prefix: "entries/" + name + "/"}) {
			entries = append(entries, key)
		}
		round, err := c.KV().Increment("rounds/"+name, 1)
		if err != nil {
			return err
		}
		api, err := c.REST()
		if err == nil {
			err = api.AddReaction(e.ChannelID, e.ID, "🎁")
		}
		if err != nil {
			return err
		}
		winner := entries[c.Rand().IntN(len(entries))]
		if err := c.KV().Put(fmt.Sprintf("winner/%s/%d", name, round), []byte(winner)); err != nil {
			return err
		}
		return c.Announce(fmt.Sprintf("round %d of %s: %s", round, name, winner))
	})
	return b
}

// TestTheWinnerIsTheStoredOne: each draw announces once what the store has, while others enter and
// draw, requests take 100 ms, and leaders die.
func TestTheWinnerIsTheStoredOne(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		draws, names := 60, 6
		if *full {
			draws, names = 1000, 100
		}
		var drawn atomic.Int64
		tb := simbot.Start(t, func() *botnode.Bot { return giveaways(&drawn) }, botnodetest.Nodes(3),
			botnodetest.Latency(100*time.Millisecond), botnodetest.Timeout(time.Minute),
			botnodetest.Discord(func(o *sim.Options) { o.Channels = 50 }))
		channels := tb.ChannelIDs(tb.GuildIDs()[0])
		anywhere := func(format string, args ...any) {
			tb.Users(tb.GuildIDs()[0])[0].In(channels[rand.IntN(len(channels))]).Say(fmt.Sprintf(format, args...))
		}
		for i := range names {
			anywhere("enter %d", i)
		}
		tb.Settle()
		for i := range draws {
			anywhere("draw %d", i%names)
			for range 3 {
				anywhere("enter %d", rand.IntN(names))
			}
			if i%200 == 50 {
				tb.Restart(tb.KillLeader())
			}
		}
		tb.Settle()
		said := make(map[string]int)
		for _, m := range tb.Messages() {
			said[m]++
		}
		for i := range draws {
			name, round := i%names, i/names+1
			winner := tb.KV(fmt.Sprintf("winner/%d/%d", name, round))
			if n := said[fmt.Sprintf("round %d of %d: %s", round, name, winner)]; n != 1 {
				t.Errorf("round %d of %d has the winner %q in the store, who was announced %d times", round, name,
					winner, n)
			}
		}
		if len(said) != draws {
			t.Errorf("%d winners were announced, want %d", len(said), draws)
		}
		t.Logf("%d draws, drawn %d times: more often where others wrote meanwhile", draws, drawn.Load())
	})
}
