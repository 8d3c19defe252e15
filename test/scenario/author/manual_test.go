package author

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
)

// byHand has the bot's shards connected by an operator.
func byHand(o *node.Options) { o.Bots[0].Seed.Shards = "manual" }

// TestDisconnectTellsWhatIsUndone disconnects a shard whose handler doesn't come
// to an end, and then kills the node that runs it: the event is named, stays with
// the cluster, and is handled by another node while the shard is disconnected.
func TestDisconnectTellsWhatIsUndone(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var starts atomic.Int32
		bot := func() *botnode.Bot {
			b := botnode.New()
			botnode.OnRaw(b, "slow", discord.EventMessageCreate, func(c *botnode.Context) error {
				if starts.Add(1) == 1 {
					<-c.Done()
					return c.Err()
				}
				return nil
			})
			return b
		}
		c := newCluster(t, bot, setup{tune: byHand})
		c.add("joe", "mike", "robert")
		wait.Until(t, "the cluster knows the bot", func() bool { return len(c.status().Bots) > 0 })
		joe, mike := c.Node("joe").Admin().Sessions, c.Node("mike").Admin().Sessions
		sh, err := mike.ConnectShard(c.ctx, "default", 0, api.ConnectRequest{Of: 1, To: "robert"})
		if err != nil || sh.State != "ready" || sh.Owner != "robert" {
			t.Fatalf("%+v, %v", sh, err)
		}
		c.say(sim.Say{Content: "hello"})
		wait.Until(t, "the handler starts", func() bool { return starts.Load() == 1 })
		r, err := joe.DisconnectShard(c.ctx, "default", 0, 0)
		if err != nil || r.Undone != 1 || len(r.UndoneEvents) != 1 ||
			r.UndoneEvents[0].Type != discord.EventMessageCreate || r.SessionID == "" || r.UserID == "" {
			t.Fatalf("%+v, %v", r, err)
		}
		c.Kill("robert")
		wait.Until(t, "it starts again", func() bool { return starts.Load() > 1 })
		again, err := mike.DisconnectShard(c.ctx, "default", 0, 20*time.Second)
		if err != nil || again.Undone != 0 || again.Seq != r.Seq || again.SessionID != r.SessionID {
			t.Fatalf("a second time: %+v, %v", again, err)
		}
		if st := c.status(); st.Shards[0].State != "manual" || st.Shards[0].Owner != "" || starts.Load() != 2 {
			t.Fatalf("%+v after %d starts", st.Shards, starts.Load())
		}
		sh, err = joe.ConnectShard(c.ctx, "default", 0, api.ConnectRequest{Of: 1, Resume: &again})
		if err != nil || sh.State != "ready" || c.sim.Ledger().Summary().Identifies != 1 {
			t.Fatalf("%+v, %v; %d IDENTIFYs", sh, err, c.sim.Ledger().Summary().Identifies)
		}
	})
}
