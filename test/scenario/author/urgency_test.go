package author

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// Among 200 other events a second, a bot gets 40 messages that it answers in some way.
func TestWhatIsAnsweredDoesNotWait(t *testing.T) {
	reply := func(c *botnode.Context, _ gateway.EventMessageCreate) error { return c.Reply("pong") }
	remove := func(c *botnode.Context, e gateway.EventMessageCreate) error {
		api, err := c.REST()
		if err != nil {
			return err
		}
		return api.DeleteMessage(e.ChannelID, e.ID)
	}
	const ms = time.Millisecond
	for name, tt := range map[string]struct {
		answer      func(*botnode.Context, gateway.EventMessageCreate) error
		all         bool
		delay       *int64
		least, most time.Duration // of the longest wait, from the fifth message on
		entries     uint64        // a second, at most
	}{
		"commands":      {reply, false, nil, 0, 2 * ms, 25},
		"spam":          {remove, false, nil, 0, 2 * ms, 25},
		"every message": {reply, true, nil, 0, 27 * ms, 90},
		"wrong guess":   {nil, false, nil, 80 * ms, 102 * ms, 20},
		"event_delay":   {reply, false, new(int64(30)), 20 * ms, 32 * ms, 40},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			var seen, longest atomic.Int64
			b := botnode.New()
			botnode.On(b, "answer", func(c *botnode.Context, e gateway.EventMessageCreate) error {
				meant := strings.HasPrefix(e.Content, "qz ")
				if meant && seen.Add(1) > 4 {
					longest.Store(max(longest.Load(), int64(time.Since(e.ID.Time()))))
				}
				if tt.answer == nil || e.Author.Bot || !meant && !tt.all {
					return nil
				}
				return tt.answer(c, e)
			}, botnode.InOrder(botnode.Unordered))
			c := start(t, just(b), setup{discord: sim.Options{Guilds: 40, Shards: 1}})
			c.configure(func(config *fsm.Config) { config.EventDelayMS = tt.delay })
			before := c.status().AppliedIndex
			others, pace := c.sim.StartLoad(sim.Load{Kind: "blend", Rate: 200}), time.Tick(251*ms)
			for _, guild := range c.sim.GuildIDs() {
				<-pace
				c.say(sim.Say{Guild: guild, Content: "qz ping"})
			}
			must(t, others.Stop())
			c.settle()
			waited, entries := time.Duration(longest.Load()), (c.status().AppliedIndex-before)/10
			t.Logf("longest wait %v, %d entries a second", waited, entries)
			if seen.Load() != 40 || waited < tt.least || waited > tt.most || entries > tt.entries {
				t.Errorf("%d messages; want %v to %v, and %d entries", seen.Load(), tt.least, tt.most, tt.entries)
			}
		})
	}
}
