package author

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/untyped"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
)

// doBot has the command /do, and the button "do" on its answer to /menu.
func doBot(f func(*botnode.Interaction) error) func() *botnode.Bot {
	return func() *botnode.Bot {
		b := botnode.New()
		untyped.Slash(b, dgo.SlashCommandCreate{Name: "do", Description: "Does it"}, f)
		botnode.Slash(b, "menu", "Offers it", func(i *botnode.Interaction, _ struct{}) error {
			return i.Respond(dgo.MessageCreate{Content: "menu"}.AddActionRow(dgo.NewPrimaryButton("Do", "do")))
		})
		b.Component("do", f)
		b.SetOptions(botnode.InteractionsHandler, botnode.AnyAge())
		return b
	}
}

// history returns the messages that the first channel has once everything is handled.
func history(t *testing.T, tb *botnodetest.Cluster) (all []dgo.Message) {
	t.Helper()
	tb.Settle()
	for _, raw := range tb.Discord().History(sim.ID(tb.ChannelIDs(tb.GuildIDs()[0])[0])) {
		var m dgo.Message
		must(t, json.Unmarshal(raw, &m))
		all = append(all, m)
	}
	return all
}

// shown describes them, with their polls and flags.
func shown(t *testing.T, tb *botnodetest.Cluster) (all []string) {
	t.Helper()
	for _, m := range history(t, tb) {
		if m.Poll != nil {
			m.Content += fmt.Sprintf("poll of %d", len(m.Poll.Answers))
		}
		if m.Flags.Has(dgo.MessageFlagIsComponentsV2) {
			m.Content += "v2"
		}
		if m.Flags.Has(dgo.MessageFlagEphemeral) {
			m.Content += " (ephemeral)"
		}
		all = append(all, m.Content)
	}
	return all
}

func TestAnnouncementsAreShownAsMeant(t *testing.T) {
	say := func(m dgo.MessageCreate) act {
		return func(i *botnode.Interaction) error { return i.AnnounceMessage(m) }
	}
	text := func(s string) act { return say(dgo.MessageCreate{Content: s}) }
	later, reply, followUp := deferring, replying("reply"), followingUp("follow-up")
	// inFirstRun does something, and has the handler run again without it.
	inFirstRun := func(f act) act {
		return func(i *botnode.Interaction) error {
			if i.Attempt() > 1 {
				return nil
			}
			return errors.Join(f(i), errors.New("once more"))
		}
	}
	tea := dgo.NewPollCreate("Tea?").AddAnswer("yes", nil).AddAnswer("no", nil).WithDuration(1)
	poll, secret := dgo.MessageCreate{Poll: &tea}, dgo.MessageCreate{Content: "secret", Flags: dgo.MessageFlagEphemeral}
	pollInChannel := func(i *botnode.Interaction) error { return i.Context.AnnounceMessage(poll) }
	deferUpdate := (*botnode.Interaction).DeferUpdate
	for name, c := range map[string]struct {
		steps []act
		want  []string // after "menu"
	}{
		"a poll":                {[]act{say(poll)}, []string{"poll of 2"}},
		"a poll in the channel": {[]act{reply, pollInChannel}, []string{"reply", "poll of 2"}},
		"a deferred poll":       {[]act{later(false), say(poll)}, []string{"poll of 2"}},
		"deferred components": {[]act{later(false), say(dgo.NewMessageCreateV2(dgo.NewTextDisplay("a")))},
			[]string{"v2"}},
		"a deferred secret":           {[]act{later(true), say(secret)}, []string{"secret (ephemeral)"}},
		"a secret, deferred publicly": {[]act{later(false), say(secret)}, []string{"secret (ephemeral)"}},
		"the same by an earlier run":  {[]act{inFirstRun(later(false)), say(secret)}, []string{"secret (ephemeral)"}},
		"a deferred update":           {[]act{deferUpdate, text("a")}, []string{"a"}},
		"one by an earlier run":       {[]act{inFirstRun(deferUpdate), text("a")}, []string{"a"}},
		"three":                       {[]act{text("a"), text("b"), text("c")}, []string{"a", "b", "c"}},
		"two, deferred":               {[]act{later(false), text("a"), text("b")}, []string{"a", "b"}},
		"after a reply":               {[]act{reply, text("a")}, []string{"reply", "a"}},
		"before a reply":              {[]act{text("a"), reply}, []string{"reply", "a"}},
		"after a follow-up":           {[]act{later(false), followUp, text("a")}, []string{"follow-up", "a"}},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			tb := simbot.Start(t, doBot(func(i *botnode.Interaction) error { return inTurn(i, c.steps) }))
			tb.Command("menu", nil).Expect("menu")
			tb.Click("do").Answer()
			if got, want := shown(t, tb), append([]string{"menu"}, c.want...); !slices.Equal(got, want) {
				t.Errorf("shown: %q, want %q", got, want)
			}
		})
	}
}

// TestAnswersOutliveTheirNode: the answers after the first are in the state, not in the process that sends it.
func TestAnswersOutliveTheirNode(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, doBot(func(i *botnode.Interaction) error {
			return errors.Join(i.Announce("a"), i.Announce("b"), i.Announce("c"))
		}), botnodetest.Nodes(3))
		must(t, tb.Discord().Inject(sim.Fault{Kind: "rest_error", Bucket: "webhooks.execute", Count: 2}))
		tb.Command("do", nil)
		tb.Wait("the second answer fails", func() bool { return answered(tb.Discord(), http.StatusBadGateway) == 2 })
		tb.Kill(tb.Owner(0))
		if got := slices.Compact(shown(t, tb)); !slices.Equal(got, []string{"a", "b", "c"}) { // a follow-up may repeat
			t.Errorf("shown: %q", got)
		}
	})
}

// answered counts the requests that have got a status.
func answered(s *sim.Server, status int) (n int) {
	for _, r := range s.Ledger().Requests() {
		if r.Status == status {
			n++
		}
	}
	return n
}

func TestExpiredTokenCostsOneRequest(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, doBot(func(i *botnode.Interaction) error {
			return errors.Join(i.Defer(false), i.Announce("done"))
		}), botnodetest.Latency(time.Millisecond),
			botnodetest.Discord(func(o *sim.Options) { o.TokenWindow = time.Nanosecond }))
		tb.Command("do", nil)
		letters := tb.DeadLetters()
		if n := answered(tb.Discord(), http.StatusUnauthorized); n != 1 || len(letters) != 1 {
			t.Errorf("%d requests, and the letters %q", n, letters)
		}
	})
}

func TestAnnouncedUpdatesAreThoseStored(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const commands = 5
		var updated atomic.Int32
		all := make(chan struct{})
		tb := simbot.Start(t, doBot(func(i *botnode.Interaction) error {
			balance, err := botnode.Update(i.KV(), "balance", func(n *int) error {
				*n += 100
				return nil
			})
			if updated.Add(1) == commands {
				close(all)
			}
			<-all // each first run has read 0
			return errors.Join(err, i.Announce(fmt.Sprint(balance)))
		}))
		for range commands {
			tb.Command("do", nil)
		}
		tb.Settle()
		said := slices.Sorted(slices.Values(tb.Messages()))
		if !slices.Equal(said, []string{"100", "200", "300", "400", "500"}) || tb.KV("balance") != "500" {
			t.Errorf("said %q, stored %s", said, tb.KV("balance"))
		}
	})
}

func TestLongAnnouncementCommitsNothing(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var runs atomic.Int32
		tb := simbot.Start(t, func() *botnode.Bot {
			b := botnode.New()
			botnode.On(b, "pay", func(c *botnode.Context, e gateway.EventMessageCreate) error {
				runs.Add(1)
				err := errors.Join(c.KV().Add("paid", 1), c.Announce(strings.Repeat("é", 2016)))
				if !errors.Is(err, botnode.ErrInvalidMessage) {
					t.Errorf("Announce returns %v", err)
				}
				return err
			})
			return b
		})
		tb.Say("pay")
		letters := tb.DeadLetters()
		if len(letters) != 1 || !strings.Contains(letters[0], "2016 characters") || tb.KV("paid") != "" ||
			runs.Load() != 1 {
			t.Errorf("letters %q, paid %q, %d runs", letters, tb.KV("paid"), runs.Load())
		}
	})
}

func TestDeferredCommandHasFifteenMinutes(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const timeout, work = 2 * time.Second, 8 * time.Second
		left := make(chan time.Duration, 1)
		var once sync.Once
		c := start(t, doBot(func(i *botnode.Interaction) error {
			early, cancel := context.WithCancel(i) // as middleware makes one
			defer cancel()
			if err := i.Defer(false); err != nil {
				return err
			}
			select {
			case <-early.Done():
				return early.Err()
			case <-time.After(work): // also beyond the wait for a handler that hangs
			}
			end, _ := i.Deadline()
			once.Do(func() { left <- time.Until(end) })
			return i.Announce("done")
		}), setup{tune: func(o *node.Options) { o.HandlerTimeout = timeout }})
		c.interact(sim.Interact{Name: "do"})
		wait.Until(t, "the answer is there", func() bool {
			return slices.ContainsFunc(c.sim.Ledger().Posted(), func(p sim.Posted) bool { return p.Content == "done" })
		})
		// The last 15 s are for telling the user of a failure, and the deferral has taken a request's 100 ms.
		if d := <-left; d != 15*time.Minute-15*time.Second-work-100*time.Millisecond {
			t.Errorf("the handler had %v left", d)
		}
	})
}
