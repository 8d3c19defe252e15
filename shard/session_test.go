package shard

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// simulated starts a Discord that is a millisecond away, and returns a bot that connects to it.
func simulated(t *testing.T, o sim.Options) (*sim.Server, *BotOptions) {
	t.Helper()
	network := memnet.New()
	network.Break(memnet.Fault{From: []int{0}, To: []int{memnet.Outside}, Link: memnet.Link{Delay: time.Millisecond}})
	o.Listener = simtest.Listen(t, network.Host())
	d := sim.New(o)
	must(t, d.Start())
	t.Cleanup(d.Close)
	url := func(context.Context) (string, error) { return d.GatewayURL(), nil }
	return d, &BotOptions{Name: "default", Token: d.Token, GatewayURL: url, Dial: network.HostOn(0).DialContext}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// connected returns a manager whose only shard has a live session at a simulated
// Discord.
func connected(t *testing.T) (*Manager, *fakeProposer, *sim.Server) {
	t.Helper()
	return connectedTo(t, sim.Options{Latency: -1, Guilds: 1}, nil, 0)
}

// connectedTo is connected with a Discord, handlers and a bound of the backlog.
func connectedTo(t *testing.T, o sim.Options, h Handlers, maxBacklog int64) (*Manager, *fakeProposer, *sim.Server) {
	t.Helper()
	d, bot := simulated(t, o)
	bot.Handlers, bot.Info = h, func(context.Context) (GatewayInfo, error) {
		return GatewayInfo{Shards: d.Recommended(), Remaining: 10, Limit: 10, MaxConcurrency: 1}, nil
	}
	m, p := newTestManager(t, bot)
	m.o.MaxBacklog, p.takes = maxBacklog, time.Millisecond
	// Sessions succeed each other under a load, which costs processor time for as long as that takes.
	m.o.Timing.Apart, m.o.Timing.Identify = 300*time.Millisecond, 20*time.Millisecond
	m.o.Timing.Grow = 100 * time.Millisecond
	intents := discord.IntentsDefault
	if o.Presences > 0 { // a test of many people, who are cached in steps
		intents = discord.IntentsAll
		p.do(&fsm.Rules{N: fsm.KnownRules})
	}
	p.do(&fsm.Configure{Bot: "default", Config: fmt.Appendf(nil, `{"intents":%d}`, intents)})
	p.do(&fsm.Layout{Bot: "default", Total: 1})
	lead(t, m)
	wait.Until(t, "the session is in the state", func() bool { return session(m) != "" })
	return m, p, d
}

// session returns the id of the shard's session.
func session(m *Manager) string {
	v := m.view(testRef)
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
	for what, end := range map[string]func(*Manager, *fakeProposer){
		"a shard that moves": func(_ *Manager, p *fakeProposer) {
			p.do(&fsm.Grant{Bot: "default", Shard: testShard, Epoch: 1, To: refMike, Adopt: true})
		},
		"a node that stops": func(m *Manager, _ *fakeProposer) { m.Stop() },
	} {
		simtest.Sub(t, what, func(t *testing.T) {
			m, p, d := connected(t)
			sid := session(m)
			end(m, p)
			wait.Until(t, "the connection is dropped", func() bool { return gone(d) })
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
		simtest.Sub(t, what, func(t *testing.T) {
			m, p, d := connectedTo(t, sim.Options{Latency: -1, Guilds: 1, IdentifyWindow: time.Millisecond, Switches: x.discord}, nil, 0)
			old := session(m)
			for _, kind := range []string{"expire", "cut"} {
				must(t, d.Inject(sim.Fault{Kind: kind}))
			}
			time.Sleep(m.o.Timing.Forgotten)
			wait.Until(t, "another session", func() bool { s := session(m); return s != "" && s != old })
			via := map[bool]int{}
			for _, r := range d.Ledger().Resumes() {
				via[r.ViaResumeURL]++
			}
			if via[true] < x.each || via[false] < x.each {
				t.Errorf("RESUMEs by address: %v", via)
			}
			if n := len(p.coded("session_lost")); n != 1 {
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
