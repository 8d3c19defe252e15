package shard

import (
	"context"
	"fmt"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
)

// connected returns a manager whose only shard has a live session at a simulated
// Discord.
func connected(t *testing.T) (*Manager, *fakeProposer, *sim.Server) {
	t.Helper()
	return connectedTo(t, sim.Options{Latency: -1, Guilds: 1}, nil, 0)
}

// connectedTo is connected with a Discord, handlers and a bound of the backlog.
func connectedTo(t *testing.T, o sim.Options, h Handlers, maxBacklog int64) (*Manager, *fakeProposer, *sim.Server) {
	t.Helper()
	d := sim.New(o)
	if err := d.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Close)
	m, p := newTestManager(t, &BotOptions{
		Name: "default", Token: d.Token, GatewayURL: func(context.Context) (string, error) { return d.GatewayURL(), nil },
		Info: func(context.Context) (GatewayInfo, error) {
			return GatewayInfo{Shards: d.Recommended(), Remaining: 10, Limit: 10, MaxConcurrency: 1}, nil
		},
		Handlers: h,
	})
	m.o.MaxBacklog, m.o.Timing.Full, m.o.Timing.Forgotten = maxBacklog, 10*time.Millisecond, 100*time.Millisecond
	m.o.Timing.Apart, m.o.Timing.Identify = 300*time.Millisecond, 20*time.Millisecond
	m.o.Timing.Grow = 100 * time.Millisecond
	if o.ExpiredSilent {
		m.o.Timing.Answer = 300 * time.Millisecond
	}
	intents := discord.IntentsDefault
	if o.Presences > 0 { // a test of many people, who are cached in steps
		intents = discord.IntentsAll
		p.do(&fsm.Rules{N: fsm.KnownRules})
	}
	p.do(&fsm.Configure{Bot: "default", Config: fmt.Appendf(nil, `{"intents":%d}`, intents)})
	p.do(&fsm.Layout{Bot: "default", Total: 1})
	m.Start()
	t.Cleanup(m.Stop)
	m.SetLeadership(1, true)
	eventually(t, "the session is in the state", func() bool { return session(m) != "" })
	return m, p, d
}

// session returns the id of the shard's session.
func session(m *Manager) string {
	v := m.view(fsm.ShardRef{Bot: "default", Shard: testShard})
	return v.SID
}

// lives reports whether the session is disconnected and can be resumed.
func lives(d *sim.Server, sid string) bool {
	for _, s := range d.LiveSessions() {
		if s.ID == sid {
			return !s.Connected
		}
	}
	return false
}

func gone(d *sim.Server) bool {
	for _, s := range d.LiveSessions() {
		if s.Connected {
			return false
		}
	}
	return true
}

// TestDroppedConnectionsKeepTheirSession: the next owner resumes it, or this node
// itself once it is started again.
func TestDroppedConnectionsKeepTheirSession(t *testing.T) {
	t.Parallel()
	for what, end := range map[string]func(*Manager, *fakeProposer){
		"a shard that moves": func(_ *Manager, p *fakeProposer) {
			p.do(&fsm.Grant{Bot: "default", Shard: testShard, Epoch: 1, To: refMike, Adopt: true})
		},
		"a node that stops": func(m *Manager, _ *fakeProposer) { m.Stop() },
	} {
		t.Run(what, func(t *testing.T) {
			m, p, d := connected(t)
			sid := session(m)
			end(m, p)
			eventually(t, "the connection is dropped", func() bool { return gone(d) })
			if !lives(d, sid) {
				t.Error("its session is over")
			}
		})
	}
}

// TestForgottenSessionIsReplaced: Discord closes each RESUME of a session that it has
// forgotten, whatever the code, or never answers one. A new session begins, and the log says so.
func TestForgottenSessionIsReplaced(t *testing.T) {
	for what, x := range map[string]struct {
		discord sim.Switches
		each    int // RESUMEs at each address, at least
	}{
		"1005": {sim.Switches{ExpiredCode: 1005}, 2}, "4000": {sim.Switches{ExpiredCode: 4000}, 2}, "4006": {sim.Switches{ExpiredCode: 4006}, 2},
		"silence": {sim.Switches{ExpiredSilent: true}, 1},
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			m, p, d := connectedTo(t, sim.Options{Latency: -1, Guilds: 1, IdentifyWindow: time.Millisecond, Switches: x.discord}, nil, 0)
			old := session(m)
			for _, kind := range []string{"expire", "cut"} {
				if err := d.Inject(sim.Fault{Kind: kind}); err != nil {
					t.Fatal(err)
				}
			}
			within(t, 20*time.Second, "another session", func() bool { s := session(m); return s != "" && s != old })
			via := map[bool]int{}
			for _, r := range d.Ledger().Resumes() {
				via[r.ViaResumeURL]++
			}
			if via[true] < x.each || via[false] < x.each {
				t.Errorf("RESUMEs by address: %v", via)
			}
			if n := p.logs.FilterField(zap.String("code", "session_lost")).Len(); n != 1 {
				t.Errorf("session_lost is in the log %d times", n)
			}
			m.o.Machine.View(func(_ uint64, s *fsm.State) {
				if b := s.Bot("default"); b.GapCount != 1 || b.Gaps[0].Kind != "session" {
					t.Errorf("gaps %+v", b.Gaps)
				}
			})
		})
	}
}
