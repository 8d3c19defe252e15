package author

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
)

// TestRenewShard begins a new session by an operator's order: for a shard whose session
// lives, without a gap, and for one whose IDENTIFY has no answer. Where no session could
// follow, the one that there is stays, and what is said helps.
func TestRenewShard(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		heard := make(chan struct{}, 10)
		b := botnode.New()
		botnode.OnRaw(b, "hear", discord.EventMessageCreate, func(*botnode.Context) error {
			heard <- struct{}{}
			return nil
		})
		c := newCluster(t, just(b), setup{tune: byHand, discord: sim.Options{Guilds: 1, SessionStarts: 9}})
		c.add("joe")
		wait.Until(t, "the cluster knows the bot", func() bool { return len(c.status().Bots) > 0 })
		s, ctx, sessions := c.sim, c.ctx, c.Node("joe").Admin().Sessions
		first, err := sessions.ConnectShard(ctx, "default", 0, api.ConnectRequest{Of: 1})
		if err != nil || first.State != "ready" {
			t.Fatalf("%+v, %v", first, err)
		}
		second, err := sessions.RenewShard(ctx, "default", 0)
		if err != nil || second.State != "ready" || second.SessionID == first.SessionID {
			t.Fatalf("%+v, %v", second, err)
		}
		wait.Until(t, "the first session's end", func() bool { return len(s.LiveSessions()) == 1 })
		c.say(sim.Say{Content: "hello"})
		wait.Until(t, "the message is heard", func() bool { return len(heard) > 0 })

		c.inject(sim.Fault{Kind: "no_ready", On: true})
		before := len(s.Ledger().Identifies())
		c.inject(sim.Fault{Kind: "invalid"}) // its session is over, and the next IDENTIFY has no answer
		wait.Until(t, "an IDENTIFY", func() bool { return len(s.Ledger().Identifies()) == before+1 })
		short, done := context.WithTimeout(ctx, 5*time.Second) // it would wait for READY
		if _, err := sessions.RenewShard(short, "default", 0); err != nil {
			t.Fatal(err)
		}
		done()
		wait.Until(t, "another IDENTIFY", func() bool { return len(s.Ledger().Identifies()) == before+2 })
		c.inject(sim.Fault{Kind: "no_ready"})
		wait.Until(t, "the shard is ready", func() bool { return c.status().Shards[0].State == "ready" })
		gaps := read(c, gapsOf)
		if c.status().Bots[0].Gaps != 1 || len(gaps) != 1 || gaps[0].Kind != "session" {
			t.Errorf("gaps %+v, want only that of the session that Discord has ended", gaps)
		}
		refused := func(what, cure string) {
			t.Helper()
			_, err := sessions.RenewShard(ctx, "default", 0)
			if !errors.Is(err, errs.ErrRefused) || !strings.Contains(errs.Hint(err), cure) {
				t.Errorf("%s: %v (%s)", what, err, errs.Hint(err))
			}
		}
		left := read(c, func(b *fsm.Bot) int { return b.Budget.Remaining })
		refused("no session starts but the reserve", fmt.Sprintf("`botnode config set identify_reserve=%d`", left-1))
		c.configure(func(config *fsm.Config) { config.IdentifyReserve = left - 1 })
		if sh, err := sessions.RenewShard(ctx, "default", 0); err != nil || sh.State != "ready" || sh.Succeeding {
			t.Errorf("with one that the cure has freed: %+v, %v", sh, err)
		}
		if _, err := sessions.DisconnectShard(ctx, "default", 0, 0); err != nil {
			t.Fatal(err)
		}
		refused("disconnected", "`botnode shard connect 0`")
	})
}

// TestRenewWaitsForRoom: a new session that is ordered while the backlog is full takes over from
// the present one when there is room again.
func TestRenewWaitsForRoom(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		release, makeRoom := context.WithCancel(t.Context())
		b := botnode.New()
		botnode.OnRaw(b, "slow", discord.EventMessageCreate, func(*botnode.Context) error {
			<-release.Done()
			return nil
		})
		c := start(t, just(b), setup{tune: func(o *node.Options) { o.MaxBacklog = 4 << 10 }})
		wait.Until(t, "the backlog is full", func() bool {
			c.say(sim.Say{Content: strings.Repeat("x", 500)})
			return c.status().Bots[0].Backlog.Paused
		})
		sessions := func() uint64 { return read(c, func(b *fsm.Bot) uint64 { return b.Shards()[0].Sessions }) }
		short, done := context.WithTimeout(c.ctx, 2*time.Second)
		defer done()
		sh, err := c.Node("joe").Admin().Sessions.RenewShard(short, "default", 0)
		if err != nil || !sh.Succeeding || sessions() != 1 {
			t.Errorf("%+v, %v, %d sessions", sh, err, sessions())
		}
		makeRoom()
		wait.Until(t, "the new session takes over", func() bool { return sessions() == 2 })
		if gaps := read(c, gapsOf); len(gaps) > 0 {
			t.Errorf("gaps %+v", gaps)
		}
	})
}

func gapsOf(b *fsm.Bot) []fsm.GapRecord { return b.Gaps }
