package cluster

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node"
)

// minutes is a node whose clock is put forward minute by minute, with messages in all guilds.
type minutes struct {
	t     *testing.T
	ctx   context.Context
	s     *sim.Server
	n     *node.Node
	ahead atomic.Int64
}

// pass has minutes pass, in each of which every guild has a message.
func (m *minutes) pass(count int) {
	m.t.Helper()
	guilds := len(m.s.GuildIDs())
	for range count {
		if err := m.s.StartLoad(sim.Load{Kind: "message", Rate: 1e6, N: guilds}).Wait(); err != nil {
			m.t.Fatal(err)
		}
		until(m.t, m.ctx, "the events are applied", m.applied)
		m.ahead.Add(int64(time.Minute))
	}
}

// applied reports whether the node has applied all that its sessions were told.
func (m *minutes) applied() (all bool) {
	all = true
	m.n.View(func(s *fsm.State) {
		for _, sh := range s.Bot("default").Shards() {
			all = all && slices.ContainsFunc(m.s.LiveSessions(), func(l sim.SessionState) bool { return l.ID == sh.SID && l.Seq == sh.C })
		}
	})
	return all
}

func (m *minutes) missing() (p api.Problem) {
	st, err := m.n.Status(m.ctx)
	if err != nil {
		m.t.Fatal(err)
	}
	if i := slices.IndexFunc(st.Problems, func(p api.Problem) bool { return p.Code == "events_missing" }); i >= 0 {
		p = st.Problems[i]
	}
	return p
}

// TestSilentKind: Discord tells one of two shards of everything but messages. The status says so
// after ten minutes, and the shard's next session, which begins by itself, has them again.
func TestSilentKind(t *testing.T) {
	t.Parallel()
	s := sim.New(sim.Options{Latency: -1, Shards: 2, MaxConcurrency: 2, GlobalLimit: -1, NoRouteLimits: true, Guilds: 80, Members: 2, ReplayBuffer: -1})
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	m := &minutes{t: t, ctx: ctx, s: s}
	m.n = startBot(t, s, botnode.New(), "joe", t.TempDir(), zap.NewNop(), node.Options{
		Bootstrap: true, RenewSilent: true, Clock: func() time.Time { return time.Now().Add(time.Duration(m.ahead.Load())) },
	})
	defer kill(t, m.n)
	waitGuilds(t, ctx, m.n, s)
	m.pass(70)
	one := 1
	fault(t, s, sim.Fault{Kind: "withhold", Event: discord.EventMessageCreate, Shard: &one, On: true})
	m.pass(5)
	if p := m.missing(); p.Code != "" {
		t.Errorf("after five minutes: %s", p.Message)
	}
	m.pass(7)
	var p api.Problem
	until(t, ctx, "the status names the shard", func() bool { p = m.missing(); return p.Code != "" })
	if !strings.Contains(p.Message, "shard 1 ") || !strings.Contains(p.Message, "MESSAGE_CREATE") || !strings.Contains(p.Hint, "`botnode shard renew 1`") {
		t.Errorf("%+v", p)
	}
	until(t, ctx, "another session has taken over", func() (over bool) {
		m.n.View(func(s *fsm.State) {
			for _, sh := range s.Bot("default").Shards() {
				over = over || sh.Key.Index == 1 && sh.Sessions == 2
			}
		})
		return over
	})
	m.pass(2)
	until(t, ctx, "nothing is missing", func() bool { return m.missing().Code == "" })
	if n := s.Ledger().Summary().Identifies; n != 3 {
		t.Errorf("%d IDENTIFYs, want one more than the bot has shards", n)
	}
}
