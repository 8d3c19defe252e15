package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/deferral"
	"github.com/botnode/botnode/worker/link"
)

// The worker's node is behind the log: it applies a command when that is four seconds old, and has yet to apply what
// other nodes have done about it.
func TestOldCommandIsSkippedOnlyIfNoNodeHasDeferredIt(t *testing.T) {
	for _, deferred := range []bool{true, false} {
		r := newRigWith(link.Settings{Defer: true})
		r.connectShard()
		p := r.login(link.Message{}, 0)
		p.pass(time.Second)
		r.onSync = func() {
			if deferred {
				record := deferral.Record{Type: deferral.Deferred, Outcome: deferral.Accepted}
				r.apply(&fsm.PutDeferral{Bot: "default", Name: fsm.DeferralName("t"), Now: r.wall(), Record: record})
			}
		}
		r.apply(&fsm.Events{
			Bot: "default", Shard: fsm.ShardKey{Layout: 1}, Epoch: 1, SID: "s", Prev: r.seq, At: r.wall() - 4000,
			Evs: []fsm.Event{{
				S: r.seq + 1, Type: discord.EventInteractionCreate, Guild: rigGuild,
				Raw: []byte(`{"id":"1","application_id":"7","type":2,"token":"t","data":{"name":"x"}}`),
			}},
		})
		r.run(time.Second)
		if ran := len(r.began) == 1; ran != deferred || (r.skipped == 1) == deferred {
			t.Errorf("deferred: %v; it has begun %d times, and was skipped %d times", deferred, len(r.began), r.skipped)
		}
	}
}
