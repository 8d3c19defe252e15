package shard

import (
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/shard/protocol"
)

// A node of an older version can't read a Done with several handlers.
func TestHandlersShareAnAcknowledgementOnceAllNodesKnowIt(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		for rules, want := range map[uint64]int{fsm.RulesDoneTogether - 1: 3, fsm.RulesDoneTogether: 1} {
			m, p := newTestManager(t, &BotOptions{Name: "default"})
			p.do(&fsm.Rules{N: rules})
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
			if len(p.submitted) != want {
				t.Errorf("rules %d: %d commands, want %d", rules, len(p.submitted), want)
			}
			p.mu.Unlock()
		}
	})
}
