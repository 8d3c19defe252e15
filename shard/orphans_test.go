package shard

import (
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/shard/protocol"
)

// TestDeadLeadersShardIsDialledEarly: the connection is ready while nobody leads, and ends once the shard
// goes to a third node.
func TestDeadLeadersShardIsDialledEarly(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		_, bot := simulated(t, sim.Options{Latency: -1})
		m, p := newTestManager(t, bot)
		m.o.Cluster = fakeCluster{leader: refMike.ID}
		journal(t, p, 0)
		p.do(&fsm.Grant{Bot: "default", Shard: testShard, Epoch: 1, To: refMike})
		m.Start()
		defer m.Stop()
		reaches := func(want protocol.Phase) {
			wait.Until(t, want.String(), func() bool { return m.Status()[testRef].Phase == want })
		}
		m.Killed(refMike)
		reaches(protocol.Hello)
		robert := fsm.NodeRef{ID: "robert", Inc: 1}
		p.do(&fsm.Up{Node: robert})
		p.do(&fsm.Grant{Bot: "default", Shard: testShard, Epoch: 2, To: robert})
		reaches(protocol.Idle)
	})
}
