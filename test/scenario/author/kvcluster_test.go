package author

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// The first example of the README, in sixty guilds of three shards in the same
// moment, with a Discord that takes 100 ms a request: everybody is greeted at once, with a
// number that nobody else gets.
func TestSixtyGreetingsInOneMoment(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const n = 60
		var mu sync.Mutex
		told := make(map[int64]int)
		var last time.Time
		b := botnode.New()
		botnode.Slash(b, "hello", "Be greeted", func(i *botnode.Interaction, _ struct{}) error {
			v, err := i.KV().Increment("greetings", 1)
			if err != nil {
				return err
			}
			if err := i.Reply(fmt.Sprintf("greeting number %d", v)); err != nil {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			told[v]++
			last = time.Now()
			return nil
		})
		c := start(t, just(b), setup{discord: sim.Options{Shards: 3, Guilds: n, Members: 2}})
		c.inject(sim.Fault{Kind: "rest_delay", MS: 100})
		begun := time.Now()
		for _, guild := range c.sim.GuildIDs() {
			c.interact(sim.Interact{Guild: guild, Name: "hello"})
		}
		wait.Until(t, "all are counted", func() bool {
			value, _ := b.Store(c.ctx).Get("greetings") // none yet
			return string(value) == fmt.Sprint(n)
		})
		sum, took := c.sim.Ledger().Summary().Interactions, last.Sub(begun)
		if sum.Acked != n || sum.Again > 0 || sum.Late > 0 || took > 250*time.Millisecond {
			t.Errorf("answers, the last after %v: %+v", took, sum)
		}
		for v := range int64(n) {
			if told[v+1] != 1 {
				t.Errorf("%d was told %d times", v+1, told[v+1])
			}
		}
	})
}
