package shard

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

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

// TestTakeoverUsesASpareConnection: the node dials before the owner dies, and not again afterwards.
func TestTakeoverUsesASpareConnection(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		d, bot := simulated(t, sim.Options{Latency: -1})
		var dials atomic.Int32
		dial := bot.Dial
		bot.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			dials.Add(1)
			return dial(ctx, network, addr)
		}
		m, p := newTestManager(t, bot)
		m.o.Cluster = fakeCluster{leader: refMike.ID}
		journal(t, p, 0)
		p.do(&fsm.Grant{Bot: "default", Shard: testShard, Epoch: 1, To: refMike})
		p.do(&fsm.Ready{
			Bot: "default", Shard: testShard, Epoch: 2, After: 1, SID: "mike's", URL: d.GatewayURL(), S: 1,
			Raw: []byte(`{}`),
		})
		m.Start()
		defer m.Stop()
		time.Sleep(2 * time.Second)
		before := dials.Load()
		m.Killed(refMike)
		wait.Until(t, "HELLO", func() bool { return m.Status()[testRef].Phase == protocol.Hello })
		if before != 1 || dials.Load() != 1 {
			t.Errorf("%d dials before the death, and %d in all", before, dials.Load())
		}
	})
}
