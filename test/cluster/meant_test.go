package cluster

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
	"go.uber.org/zap"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/node"
)

// patient gives interactions a minute to be answered, for a machine that is busy.
var patient = botnodetest.Discord(func(o *sim.Options) { o.AckWindow = time.Minute })

// doBot has the command /do, and the button "do" on its answer to /menu.
func doBot(f func(*botnode.Interaction) error) func() *botnode.Bot {
	return func() *botnode.Bot {
		b := botnode.New()
		b.Command(dgo.SlashCommandCreate{Name: "do", Description: "Does it"}, f)
		b.Command(dgo.SlashCommandCreate{Name: "menu", Description: "Offers it"}, func(i *botnode.Interaction) error {
			return i.Respond(dgo.MessageCreate{Content: "menu"}.AddActionRow(dgo.NewPrimaryButton("Do", "do")))
		})
		b.Component("do", f)
		b.LateInteractions(botnode.InteractionsHandler)
		return b
	}
}

// shown describes the messages that the first channel has, with their polls and flags.
func shown(t *testing.T, tb *botnodetest.Cluster) (all []string) {
	t.Helper()
	tb.Settle()
	for _, raw := range tb.Discord().History(tb.Channels(tb.Guilds()[0])[0]) {
		var m dgo.Message
		if err := json.Unmarshal(raw, &m); err != nil {
			t.Fatal(err)
		}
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
	t.Parallel()
	type step = func(*botnode.Interaction) error
	say := func(m dgo.MessageCreate) step {
		return func(i *botnode.Interaction) error { return i.AnnounceMessage(m) }
	}
	text := func(s string) step { return say(dgo.MessageCreate{Content: s}) }
	later := func(ephemeral bool) step { return func(i *botnode.Interaction) error { return i.Defer(ephemeral) } }
	reply := func(i *botnode.Interaction) error { return i.Reply("reply") }
	followUp := func(i *botnode.Interaction) error {
		_, err := i.FollowUp(dgo.MessageCreate{Content: "follow-up"})
		return err
	}
	// inFirstRun does something, and has the handler run again without it.
	inFirstRun := func(f step) step {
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
		steps []step
		want  []string // after "menu"
	}{
		"a poll":                {[]step{say(poll)}, []string{"poll of 2"}},
		"a poll in the channel": {[]step{reply, pollInChannel}, []string{"reply", "poll of 2"}},
		"a deferred poll":       {[]step{later(false), say(poll)}, []string{"poll of 2"}},
		"deferred components": {[]step{later(false), say(dgo.NewMessageCreateV2(dgo.NewTextDisplay("a")))},
			[]string{"v2"}},
		"a deferred secret":           {[]step{later(true), say(secret)}, []string{"secret (ephemeral)"}},
		"a secret, deferred publicly": {[]step{later(false), say(secret)}, []string{"secret (ephemeral)"}},
		"the same by an earlier run":  {[]step{inFirstRun(later(false)), say(secret)}, []string{"secret (ephemeral)"}},
		"a deferred update":           {[]step{deferUpdate, text("a")}, []string{"a"}},
		"one by an earlier run":       {[]step{inFirstRun(deferUpdate), text("a")}, []string{"a"}},
		"three":                       {[]step{text("a"), text("b"), text("c")}, []string{"a", "b", "c"}},
		"two, deferred":               {[]step{later(false), text("a"), text("b")}, []string{"a", "b"}},
		"after a reply":               {[]step{reply, text("a")}, []string{"reply", "a"}},
		"before a reply":              {[]step{text("a"), reply}, []string{"reply", "a"}},
		"after a follow-up":           {[]step{later(false), followUp, text("a")}, []string{"follow-up", "a"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tb := botnodetest.Start(t, doBot(func(i *botnode.Interaction) error {
				for _, f := range c.steps {
					if err := f(i); err != nil {
						return err
					}
				}
				return nil
			}), patient)
			tb.CommandIn(tb.Channels(tb.Guilds()[0])[0], "menu", nil).Expect("menu")
			tb.Click("do").Answer()
			if got, want := shown(t, tb), append([]string{"menu"}, c.want...); !slices.Equal(got, want) {
				t.Errorf("shown: %q, want %q", got, want)
			}
		})
	}
}

// TestAnswersOutliveTheirNode: the answers after the first are in the state, not in the process that sends it.
func TestAnswersOutliveTheirNode(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, doBot(func(i *botnode.Interaction) error {
		return errors.Join(i.Announce("a"), i.Announce("b"), i.Announce("c"))
	}), patient, botnodetest.Nodes(3))
	if err := tb.Discord().Inject(sim.Fault{Kind: "rest_error", Bucket: "webhooks.execute", Count: 2}); err != nil {
		t.Fatal(err)
	}
	tb.CommandIn(tb.Channels(tb.Guilds()[0])[0], "do", nil)
	tb.Wait("the second answer fails", func() bool { return answered(tb.Discord(), http.StatusBadGateway) == 2 })
	tb.Kill(tb.Owner(0))
	if got := slices.Compact(shown(t, tb)); !slices.Equal(got, []string{"a", "b", "c"}) { // a follow-up may repeat
		t.Errorf("shown: %q", got)
	}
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
	t.Parallel()
	tb := botnodetest.Start(t, doBot(func(i *botnode.Interaction) error {
		return errors.Join(i.Defer(false), i.Announce("done"))
	}), patient, botnodetest.Discord(func(o *sim.Options) { o.TokenWindow = time.Nanosecond }))
	tb.Command("do", nil)
	letters := tb.DeadLetters()
	if n := answered(tb.Discord(), http.StatusUnauthorized); n != 1 || len(letters) != 1 {
		t.Errorf("%d requests, and the letters %q", n, letters)
	}
}

func TestAnnouncedUpdatesAreThoseStored(t *testing.T) {
	t.Parallel()
	const commands = 5
	var updated atomic.Int32
	all := make(chan struct{})
	tb := botnodetest.Start(t, doBot(func(i *botnode.Interaction) error {
		balance, err := botnode.Update(i.KV(), "balance", func(n *int) error {
			*n += 100
			return nil
		})
		if updated.Add(1) == commands {
			close(all)
		}
		<-all // each first run has read 0
		return errors.Join(err, i.Announce(fmt.Sprint(balance)))
	}), patient)
	for range commands {
		tb.Command("do", nil)
	}
	tb.Settle()
	said := slices.Sorted(slices.Values(tb.Messages()))
	if !slices.Equal(said, []string{"100", "200", "300", "400", "500"}) || tb.KV("balance") != "500" {
		t.Errorf("said %q, stored %s", said, tb.KV("balance"))
	}
}

func TestLongAnnouncementCommitsNothing(t *testing.T) {
	t.Parallel()
	var runs atomic.Int32
	tb := botnodetest.Start(t, func() *botnode.Bot {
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
}

// oneNode starts a bot on a node of its own, for tests that need the node's options or status.
func oneNode(t *testing.T, b *botnode.Bot, o node.Options) (*sim.Server, *node.Node) {
	t.Helper()
	s := sim.New(sim.Options{Shards: 1, Guilds: 2, GlobalLimit: -1, NoRouteLimits: true, AckWindow: time.Minute})
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	o.Bootstrap = true
	n := startBot(t, s, b, "joe", t.TempDir(), zap.NewNop(), o)
	t.Cleanup(func() { _ = n.Kill() })
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	waitReady(t, ctx, n)
	return s, n
}

func waitUntil(t *testing.T, what string, cond func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	until(t, ctx, what, cond)
}

func TestDeferredCommandHasFifteenMinutes(t *testing.T) {
	t.Parallel()
	const timeout = 2 * time.Second
	left := make(chan time.Duration, 1)
	var once sync.Once
	s, _ := oneNode(t, doBot(func(i *botnode.Interaction) error {
		early, cancel := context.WithCancel(i) // as middleware makes one
		defer cancel()
		if err := i.Defer(false); err != nil {
			return err
		}
		select {
		case <-early.Done():
			return early.Err()
		case <-time.After(timeout + 6*time.Second): // also beyond the wait for a handler that hangs
		}
		end, _ := i.Deadline()
		once.Do(func() { left <- time.Until(end) })
		return i.Announce("done")
	})(), node.Options{HandlerTimeout: timeout})
	if _, err := s.Interact(sim.Interact{Name: "do"}); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, "the answer is there", func() bool {
		return slices.ContainsFunc(s.Ledger().Posted(), func(p sim.Posted) bool { return p.Content == "done" })
	})
	if d := <-left; d < 10*time.Minute || d > 15*time.Minute {
		t.Errorf("the handler had %v left", d)
	}
}
