package shard

import (
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/shard/protocol"
)

// TestTakeoverCountsTheReplay: a node that resumes a shard reports as many events as Discord has replayed.
func TestTakeoverCountsTheReplay(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		m, p, d := connectedTo(t, sim.Options{Latency: -1, Guilds: 1}, nil, 0)
		takeover := func() Takeover {
			if last := m.ensureOwnerLoop(testRef).status.Load().Takeover; last != nil {
				return *last
			}
			return Takeover{}
		}
		wait.Until(t, "the shard has come", func() bool { return !takeover().At.IsZero() })
		if n := takeover().Replayed; n != 0 {
			t.Errorf("a new session has %d replayed events", n)
		}
		p.do(&fsm.Grant{Bot: "default", Shard: testShard, Epoch: 1, To: refMike, Adopt: true})
		wait.Until(t, "the connection is dropped", func() bool { return gone(d) })
		must(t, d.RunLoad(t.Context(), sim.Load{Kind: "message", Rate: 1000, N: 7}))
		p.do(&fsm.Grant{Bot: "default", Shard: testShard, Epoch: 2, To: refJoe, Adopt: true})
		wait.Until(t, "the node counts what Discord has replayed", func() bool {
			resumes := d.Ledger().Resumes()
			return len(resumes) == 1 && resumes[0].Replayed >= 7 && takeover().Replayed == resumes[0].Replayed
		})
	})
}

// TestTakeoverIsReportedOnce, however its replay ends, and also after a restore has turned the epoch back.
func TestTakeoverIsReportedOnce(t *testing.T) {
	t.Parallel()
	event := func(conn uint64, kind string) protocol.Input {
		return protocol.EventRead{Conn: conn, Event: fsm.Event{Type: kind}}
	}
	message, resumed := event(1, discord.EventMessageCreate), event(1, discord.EventResumed)
	for what, x := range map[string]struct {
		generation, epoch uint64
		read              []protocol.Input
		after             time.Duration
		replayed          int
	}{
		"a replay":                   {1, 8, []protocol.Input{message, event(2, discord.EventResumed), message, resumed, message}, 0, 2},
		"nothing to replay":          {1, 8, []protocol.Input{resumed, message}, 0, 0},
		"a new session":              {1, 8, []protocol.Input{protocol.ReadyRead{Conn: 1}, message}, 0, 0},
		"reading stops":              {1, 8, []protocol.Input{message}, replayWait, 1},
		"an earlier epoch, restored": {2, 4, []protocol.Input{resumed}, 0, 0},
	} {
		var r takeoverRecorder
		r.applied(0, protocol.View{Generation: 1, Epoch: 7, Owner: refMike}, refJoe)
		r.applied(0, protocol.View{Generation: x.generation, Epoch: x.epoch, Owner: refJoe}, refJoe)
		for _, in := range x.read {
			r.read(in, 1)
		}
		r.live(0, zap.NewNop())
		if x.after > 0 && r.complete(x.after-1) != nil {
			t.Errorf("%s: reported too early", what)
		}
		if got := r.complete(x.after); got == nil || got.Replayed != x.replayed || r.complete(time.Hour) != nil {
			t.Errorf("%s: %+v, want %d replayed events, once", what, got, x.replayed)
		}
	}
}
