package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/errs"
	"github.com/botnode/botnode/node"
)

// TestRenewShard begins a new session by an operator's order: for a shard whose session
// lives, without a gap, and for one whose IDENTIFY has no answer. Where no session could
// follow, the one that there is stays, and what is said helps.
func TestRenewShard(t *testing.T) {
	t.Parallel()
	s := sim.New(sim.Options{Latency: -1, Shards: 1, GlobalLimit: -1, NoRouteLimits: true, Guilds: 1, SessionStarts: 9})
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
	defer cancel()
	heard := make(chan struct{}, 10)
	b := botnode.New()
	botnode.OnRaw(b, "hear", discord.EventMessageCreate, func(*botnode.Context) error {
		heard <- struct{}{}
		return nil
	})
	n := handNode(t, s, "joe", b, node.Options{Bootstrap: true})
	defer func() {
		if err := n.Kill(); err != nil {
			t.Error(err)
		}
	}()
	waitUp(t, ctx, n, "joe")
	first, err := n.Admin().Sessions.ConnectShard(ctx, "default", 0, api.ConnectRequest{Of: 1})
	if err != nil || first.State != "ready" {
		t.Fatalf("%+v, %v", first, err)
	}
	second, err := n.Admin().Sessions.RenewShard(ctx, "default", 0)
	if err != nil || second.State != "ready" || second.SessionID == first.SessionID {
		t.Fatalf("%+v, %v", second, err)
	}
	until(t, ctx, "the first session's end", func() bool { return len(s.LiveSessions()) == 1 })
	if _, err := s.Say(sim.Say{Content: "hello"}); err != nil {
		t.Fatal(err)
	}
	wait(t, ctx, heard)

	fault(t, s, sim.Fault{Kind: "no_ready", On: true})
	before := len(s.Ledger().Identifies())
	fault(t, s, sim.Fault{Kind: "invalid"}) // its session is over, and the next IDENTIFY has no answer
	until(t, ctx, "an IDENTIFY", func() bool { return len(s.Ledger().Identifies()) == before+1 })
	short, done := context.WithTimeout(ctx, 5*time.Second) // it would wait for READY
	if _, err := n.Admin().Sessions.RenewShard(short, "default", 0); err != nil {
		t.Fatal(err)
	}
	done()
	until(t, ctx, "another IDENTIFY", func() bool { return len(s.Ledger().Identifies()) == before+2 })
	fault(t, s, sim.Fault{Kind: "no_ready"})
	st, err := n.Status(ctx)
	until(t, ctx, "the shard is ready", func() bool {
		st, err = n.Status(ctx)
		return err != nil || st.Shards[0].State == "ready"
	})
	if err != nil || st.Bots[0].Gaps != 1 {
		t.Fatalf("%d gaps, %v", st.Bots[0].Gaps, err)
	}
	n.View(func(s *fsm.State) {
		for _, g := range s.Bot("default").Gaps {
			if g.Kind != "session" { // the one that Discord has ended
				t.Errorf("a session that an operator has renewed left a gap of kind %s", g.Kind)
			}
		}
	})
	refused := func(what, cure string) {
		t.Helper()
		if _, err := n.Admin().Sessions.RenewShard(ctx, "default", 0); !errors.Is(err, errs.ErrRefused) || !strings.Contains(errs.Hint(err), cure) {
			t.Errorf("%s: %v (%s)", what, err, errs.Hint(err))
		}
	}
	left := 0
	n.View(func(s *fsm.State) { left = s.Bot("default").Budget.Remaining })
	refused("no session starts but the reserve", fmt.Sprintf("`botnode config set identify_reserve=%d`", left-1))
	if _, err := n.Change(ctx, func(s *fsm.State) (fsm.Command, error) {
		c := s.Bot("default").Config
		c.IdentifyReserve = left - 1
		raw, err := json.Marshal(c)
		return &fsm.Configure{Bot: "default", Rev: s.Bot("default").ConfigRev, Config: raw}, err
	}); err != nil {
		t.Fatal(err)
	}
	if sh, err := n.Admin().Sessions.RenewShard(ctx, "default", 0); err != nil || sh.State != "ready" || sh.Succeeding {
		t.Errorf("with one that the cure has freed: %+v, %v", sh, err)
	}
	if _, err := n.Admin().Sessions.DisconnectShard(ctx, "default", 0, 0); err != nil {
		t.Fatal(err)
	}
	refused("disconnected", "`botnode shard connect 0`")
}

// TestRenewWaitsForRoom: a new session that is ordered while the backlog is full takes over from
// the present one when there is room again.
func TestRenewWaitsForRoom(t *testing.T) {
	t.Parallel()
	s := smallSim(t, 1)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	release := make(chan struct{})
	b := botnode.New()
	botnode.OnRaw(b, "slow", discord.EventMessageCreate, func(*botnode.Context) error { <-release; return nil })
	n := startBot(t, s, b, "joe", t.TempDir(), zap.NewNop(), node.Options{Bootstrap: true, MaxBacklog: 4 << 10})
	defer kill(t, n)
	waitGuilds(t, ctx, n, s)
	until(t, ctx, "the backlog is full", func() bool {
		if _, err := s.Say(sim.Say{Content: strings.Repeat("x", 500)}); err != nil {
			t.Fatal(err)
		}
		st, err := n.Status(ctx)
		return err == nil && st.Bots[0].Backlog.Paused
	})
	sessions := func() (had uint64) {
		n.View(func(s *fsm.State) { had = s.Bot("default").Shards()[0].Sessions })
		return had
	}
	short, done := context.WithTimeout(ctx, 2*time.Second)
	defer done()
	if sh, err := n.Admin().Sessions.RenewShard(short, "default", 0); err != nil || !sh.Succeeding || sessions() != 1 {
		t.Errorf("%+v, %v, %d sessions", sh, err, sessions())
	}
	close(release)
	until(t, ctx, "the new session takes over", func() bool { return sessions() == 2 })
	n.View(func(s *fsm.State) {
		if gaps := s.Bot("default").Gaps; len(gaps) > 0 {
			t.Errorf("gaps %+v", gaps)
		}
	})
}

func fault(t *testing.T, s *sim.Server, f sim.Fault) {
	t.Helper()
	if err := s.Inject(f); err != nil {
		t.Fatal(err)
	}
}
