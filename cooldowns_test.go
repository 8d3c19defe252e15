package botnode_test

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

const (
	running    = "This is already running. Try again when it has finished."
	waitOneDay = "This is on cooldown. Try again in 24 hours."
)

// hold is a command's function that defers, and answers "done" once it is released.
type hold struct {
	last    atomic.Pointer[botnode.Context] // of the newest run that has deferred
	started sync.Map                        // the ids of the interactions for which it has run
	open    chan struct{}
}

func newHold() *hold { return &hold{open: make(chan struct{})} }

func (h *hold) release() { close(h.open) }

func (h *hold) released() bool {
	select {
	case <-h.open:
		return true
	default:
		return false
	}
}

// runs reports whether a run waits to be released, on a node that lives.
func (h *hold) runs() bool {
	c := h.last.Load()
	return c != nil && c.Err() == nil
}

func (h *hold) interactions() (n int) {
	for range h.started.Range {
		n++
	}
	return n
}

func (h *hold) run(i *botnode.Interaction, _ struct{}) error {
	h.started.Store(i.ID(), true)
	if err := i.Defer(false); err != nil {
		return err
	}
	h.last.Store(i.Context)
	select {
	case <-h.open:
		return i.Reply("done")
	case <-i.Done():
		return i.Err()
	}
}

func TestCooldownCountsFinishedUses(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, func() *botnode.Bot {
			bot := botnode.New()
			botnode.Slash(bot, "daily", "x", func(i *botnode.Interaction, o struct{ End *string }) error {
				switch {
				case o.End == nil:
					return i.Reply("done")
				case *o.End == "user":
					return botnode.UserError("No.")
				case *o.End == "retry" && i.Attempt() > 1:
					return i.Reply("done")
				case *o.End == "retry":
					return errors.New("not yet")
				}
				return botnode.Final(errors.New("broken"))
			}, botnode.Cooldown(2, 24*time.Hour, botnode.PerUser),
				botnode.Cooldown(3, 7*24*time.Hour, botnode.PerGuild))
			return bot
		})
		ann, bob := tb.Member(0), tb.Member(0)
		daily := func(u *botnodetest.User, options map[string]any) *botnodetest.Sent {
			tb.Settle()
			return u.Command("daily", options)
		}
		daily(ann, map[string]any{"end": "user"}).Expect("No.")
		daily(ann, map[string]any{"end": "failure"}).Answer()
		daily(ann, nil).Expect("done")
		tb.Advance(10 * time.Hour)
		daily(ann, map[string]any{"end": "retry"}).Expect("done")
		daily(ann, nil).Expect("This is on cooldown. Try again in 14 hours.").Ephemeral()

		tb.Settle()
		tb.Stop("node1")
		tb.Restart("node1")
		daily(ann, nil).Expect("This is on cooldown. Try again in 14 hours.")
		tb.Advance(14 * time.Hour)
		daily(ann, nil).Expect("done") // her refused uses took nothing from the guild
		daily(bob, nil).Expect("This is on cooldown. Try again in 6 days.")
	})
}

func TestScopesOfLimits(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		scopes := map[string]botnode.Scope{
			"user": botnode.PerUser, "member": botnode.PerMember, "channel": botnode.PerChannel,
			"guild": botnode.PerGuild, "bot": botnode.PerBot,
		}
		tb := simbot.Start(t, func() *botnode.Bot {
			bot := botnode.New()
			for name, scope := range scopes {
				botnode.Slash(bot, name, "x", replyDone, botnode.Cooldown(1, 24*time.Hour, scope))
			}
			return bot
		})
		ann, bob, cem := tb.Member(0), tb.Member(0), tb.Member(0)
		uses := []*botnodetest.User{ann, bob, cem.In(tb.Channel("other")), ann.InDM(), bob.InDM()}
		for name, want := range map[string][]bool{
			"user":    {true, true, true, false, false},
			"member":  {true, true, true, true, true},
			"channel": {true, false, true, true, true},
			"guild":   {true, false, false, true, true},
			"bot":     {true, false, false, false, false},
		} {
			var passed []bool
			for _, u := range uses {
				passed = append(passed, u.Command(name, nil).Answer() == "done")
				tb.Settle()
			}
			if !slices.Equal(passed, want) {
				t.Errorf("per %s: %v passed, want %v", name, passed, want)
			}
			ann.Command(name, nil).Expect(waitOneDay)
		}
	})
}

func TestLimitsHoldAcrossNodesAndKills(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		export, daily, race := newHold(), newHold(), newHold()
		race.release()
		tb := simbot.Start(t, func() *botnode.Bot {
			bot := botnode.New()
			botnode.Slash(bot, "export", "x", export.run, botnode.MaxConcurrent(1, botnode.PerBot))
			botnode.Slash(bot, "daily", "x", daily.run, botnode.Cooldown(1, 24*time.Hour, botnode.PerUser))
			botnode.Slash(bot, "race", "x", race.run, botnode.Cooldown(2, 24*time.Hour, botnode.PerUser))
			return bot
		}, botnodetest.Nodes(3), botnodetest.Shards(2))
		here := tb.Member(0)
		there := here.In(tb.GuildIDs()[1])
		leader := tb.Leader()
		tb.MoveShard(0, leader)
		tb.MoveShard(1, slices.DeleteFunc(tb.Nodes(), func(id string) bool { return id == leader })[0])

		for range 4 {
			here.Command("race", nil)
			there.Command("race", nil)
		}
		tb.Settle()
		if n := race.interactions(); n != 2 {
			t.Errorf("%d of 8 simultaneous commands have started, want 2", n)
		}

		first, second := here.Command("export", nil), here.Command("daily", nil)
		tb.Wait("both run", func() bool { return export.runs() && daily.runs() })
		there.Command("export", nil).Expect(running).Ephemeral()
		tb.KillLeader() // which runs both
		tb.Wait("both run again", func() bool { return export.runs() && daily.runs() })
		there.Command("export", nil).Expect(running)
		there.Command("daily", nil).Expect(waitOneDay)

		export.release()
		daily.release()
		first.Expect("done")
		second.Expect("done")
		tb.Settle()
		there.Command("export", nil).Expect("done")
		there.Command("daily", nil).Expect(waitOneDay)
		if e, d := export.interactions(), daily.interactions(); e != 2 || d != 1 {
			t.Errorf("export has run for %d commands and daily for %d, want 2 and 1", e, d)
		}
	})
}
