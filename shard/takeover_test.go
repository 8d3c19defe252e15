package shard

import (
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
)

// TestTakeoverCountsTheReplay: a node that resumes a shard reports as many events as Discord has replayed.
func TestTakeoverCountsTheReplay(t *testing.T) {
	t.Parallel()
	m, p, d := connectedTo(t, sim.Options{Latency: -1, Guilds: 1}, nil, 0)
	takeover := func() Takeover {
		if last := m.runner(fsm.ShardRef{Bot: "default", Shard: testShard}).status.Load().Takeover; last != nil {
			return *last
		}
		return Takeover{}
	}
	eventually(t, "the shard has come", func() bool { return !takeover().At.IsZero() })
	if n := takeover().Replayed; n != 0 {
		t.Errorf("a new session has %d replayed events", n)
	}
	p.do(&fsm.Grant{Bot: "default", Shard: testShard, Epoch: 1, To: refMike, Adopt: true})
	eventually(t, "the connection is dropped", func() bool { return gone(d) })
	if err := d.RunLoad(t.Context(), sim.Load{Kind: "message", Rate: 1000, N: 7}); err != nil {
		t.Fatal(err)
	}
	p.do(&fsm.Grant{Bot: "default", Shard: testShard, Epoch: 2, To: refJoe, Adopt: true})
	within(t, 10*time.Second, "the node counts what Discord has replayed", func() bool {
		resumes := d.Ledger().Resumes()
		return len(resumes) == 1 && resumes[0].Replayed >= 7 && takeover().Replayed == resumes[0].Replayed
	})
}
