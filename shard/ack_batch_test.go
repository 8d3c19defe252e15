package shard

import (
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/shard/protocol"
)

func TestHandlersShareAnAcknowledgement(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		m, p := newTestManager(t, &BotOptions{Name: "default"})
		p.do(&fsm.Rules{N: fsm.KnownRules})
		journal(t, p, 0)
		oneEntry(p, "a", "b", "c")
		p.machine.View(func(_ uint64, s *fsm.State) {
			for e := range s.Bot("default").PendingEntries() {
				for _, h := range e.Handlers {
					m.disp.acks.add(&protocol.Run{Entry: e, Handler: h}, s.Generation)
				}
			}
		})
		m.disp.proposeAcks()
		awaitDone(t, p)
		p.mu.Lock()
		if len(p.submitted) != 1 {
			t.Errorf("%d commands, want one", len(p.submitted))
		}
		p.mu.Unlock()
	})
}
