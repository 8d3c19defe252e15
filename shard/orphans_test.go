package shard

import (
	"context"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// TestDeadLeadersShardIsDialledEarly: the connection is ready while nobody leads, and ends once the shard
// goes to a third node.
func TestDeadLeadersShardIsDialledEarly(t *testing.T) {
	t.Parallel()
	d := sim.New(sim.Options{Latency: -1})
	if err := d.Start(); err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	m, p := newTestManager(t, &BotOptions{
		Name: "default", Token: d.Token, GatewayURL: func(context.Context) (string, error) { return d.GatewayURL(), nil },
	})
	m.o.Cluster = fakeCluster{leader: refMike.ID}
	journal(t, p, 0)
	p.do(&fsm.Grant{Bot: "default", Shard: testShard, Epoch: 1, To: refMike})
	m.Start()
	defer m.Stop()
	reaches := func(want protocol.Phase) {
		eventually(t, want.String(), func() bool { return m.Status()[fsm.ShardRef{Bot: "default", Shard: testShard}].Phase == want })
	}
	m.Killed(refMike)
	reaches(protocol.Hello)
	robert := fsm.NodeRef{ID: "robert", Inc: 1}
	p.do(&fsm.Up{Node: robert})
	p.do(&fsm.Grant{Bot: "default", Shard: testShard, Epoch: 2, To: robert})
	reaches(protocol.Idle)
}
