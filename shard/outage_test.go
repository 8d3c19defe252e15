package shard

import (
	"cmp"
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/shard/protocol"
)

// many returns a manager with several shards at a simulated Discord, whose identify interval
// is short.
func many(t *testing.T, shards int, identify time.Duration, o sim.Options, before ...sim.Fault) (*Manager, *fakeProposer, *sim.Server) {
	t.Helper()
	o.Latency, o.IdentifyWindow = -1, identify
	d, bot := simulated(t, o)
	for _, f := range before {
		must(t, d.Inject(f))
	}
	bot.Info = func(context.Context) (GatewayInfo, error) {
		starts := cmp.Or(o.SessionStarts, 1000)
		info := GatewayInfo{Shards: shards, Limit: starts, MaxConcurrency: 1, ResetAfter: time.Hour}
		info.Remaining = starts - len(d.Ledger().Identifies())
		return info, nil
	}
	m, p := newTestManager(t, bot)
	m.o.Timing.Identify = identify
	p.do(&fsm.Configure{Bot: "default", Config: fmt.Appendf(nil, `{"intents":%d}`, discord.IntentsDefault)})
	p.do(&fsm.Layout{Bot: "default", Total: uint32(shards), To: uint32(shards - 1)})
	lead(t, m)
	return m, p, d
}

// TestIdentifiesKeepTheirDistance where Discord counts them: each is on its way for longer than
// the last, or for less.
func TestIdentifiesKeepTheirDistance(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const shards = 20
		_, _, d := many(t, shards, 150*time.Millisecond, sim.Options{Guilds: 40, IdentifyLate: 100 * time.Millisecond})
		wait.Until(t, "all shards have sessions", func() bool { return len(d.LiveSessions()) == shards })
		for i, x := range d.Ledger().Identifies() {
			if x.Result != "ok" {
				t.Errorf("IDENTIFY %d of shard %d: %s", i, x.Shard[0], x.Result)
			}
		}
	})
}

// TestIdentifyIsWaitedFor: in an outage READY is late, and the connection that waits for it gets it.
func TestIdentifyIsWaitedFor(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		m, p, d := many(t, 1, 20*time.Millisecond, sim.Options{Guilds: 1}, sim.Fault{Kind: "no_ready", On: true})
		wait.Until(t, "IDENTIFY is written", func() bool { return len(d.Ledger().Identifies()) == 1 })
		wait.Until(t, "heartbeats are answered", func() bool { return m.Status()[testRef].Latency > 0 })
		time.Sleep(m.o.Timing.Late)
		wait.Until(t, "the log says so", func() bool { return len(p.coded("ready_late")) > 0 })
		time.Sleep(25 * time.Minute) // the log promises half an hour
		must(t, d.Inject(sim.Fault{Kind: "no_ready"}))
		wait.Until(t, "the shard is live", func() bool { return m.Status()[testRef].Phase == protocol.Live })
		if n := len(d.Ledger().Identifies()); n != 1 {
			t.Errorf("%d IDENTIFYs", n)
		}
	})
}

// TestRefusedIdentifiesGetRare, and the status and the log say when the next one is.
func TestRefusedIdentifiesGetRare(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		m, p, d := many(t, 1, time.Second, sim.Options{Guilds: 1}, sim.Fault{Kind: "refuse_identify", Count: 1000})
		wait.Until(t, "a wait is announced", func() bool { return len(p.coded("identify_paused")) > 0 })
		wait.Until(t, "the status has it", func() bool {
			return time.Until(m.Status()[testRef].NextTry) > 2*time.Second
		})
		if n := len(d.Ledger().Identifies()); n > 4 {
			t.Errorf("%d IDENTIFYs before", n)
		}
	})
}

// TestReserveIsLeft by shards that try in vain; when the next try is follows from Discord's answer.
func TestReserveIsLeft(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		reserve := fsm.DefaultConfig().IdentifyReserve
		m, _, d := many(t, 3, 50*time.Millisecond, sim.Options{SessionStarts: reserve + 4},
			sim.Fault{Kind: "refuse_identify", Count: 1000})
		ref := fsm.ShardRef{Bot: "default", Shard: fsm.ShardKey{Layout: 3}}
		wait.Until(t, "the next day", func() bool { return time.Until(m.Status()[ref].NextTry) > 50*time.Minute })
		if n := len(d.Ledger().Identifies()); n != 4 {
			t.Errorf("%d IDENTIFYs of %d that are free", n, 4)
		}
	})
}
