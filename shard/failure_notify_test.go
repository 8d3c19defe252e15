package shard

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// After another attempt, the token would be too old to tell the user anything.
func TestHandlerThatOutlastsItsExtensionIsNotRetried(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var runs atomic.Int32
		m, p := started(t, 0, func(d Delivery) Outcome {
			d.Extend(time.Minute)
			if runs.Add(1) == 2 {
				<-time.After(time.Minute + time.Second)
			}
			return Outcome{Err: errors.New("no database")}
		})
		p.do(&fsm.RegisterHandlers{Node: refJoe, Bots: []fsm.BotHandlers{{Bot: "default", Handlers: []fsm.Interest{
			{Type: discord.EventInteractionCreate, Handlers: []string{"slow"}},
		}}}})
		p.do(&fsm.Events{
			Bot: "default", Shard: testShard, Epoch: 1, SID: "s", Prev: 1,
			Evs: []fsm.Event{{S: 2, Type: discord.EventInteractionCreate, Lane: 7, Raw: []byte(`{}`)}},
		})
		<-time.After(90 * time.Second)
		if left, _ := pending(m.o.Machine); left != 0 || runs.Load() != 2 {
			t.Errorf("%d runs, %d entries left", runs.Load(), left)
		}
	})
}
