package author

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/author/transcript"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// pollBot has a poll whose button "vote" changes its text, and whose button "close" removes its buttons.
func pollBot() *botnode.Bot {
	b := botnode.New()
	buttons := dgo.NewActionRow(dgo.NewPrimaryButton("Vote", "vote"), dgo.NewDangerButton("Close", "close"))
	question := dgo.Embed{Title: "Tea?"}
	botnode.Slash(b, "poll", "Asks", func(i *botnode.Interaction, o struct{ Defer bool }) error {
		var err error
		if o.Defer {
			err = i.Defer(false)
		}
		return errors.Join(err, i.AnnounceMessage(botnode.Text("0 votes").AddComponents(buttons)))
	})
	b.Component("vote", func(i *botnode.Interaction) error {
		n, err := i.KV().Increment("votes", 1)
		if err != nil {
			return err
		}
		return i.AnnounceUpdate(
			dgo.NewMessageUpdate().WithContentf("%d votes", n).WithEmbeds(question).WithComponents(buttons))
	})
	b.Component("close", func(i *botnode.Interaction) error {
		return i.AnnounceUpdate(dgo.NewMessageUpdate().ClearComponents())
	})
	return b
}

func startPoll(t *testing.T, opts ...botnodetest.Option) *botnodetest.Cluster {
	t.Helper()
	tb := simbot.Start(t, pollBot, opts...)
	tb.Command("poll", map[string]any{"defer": false}).Expect("0 votes")
	tb.Settle()
	return tb
}

// textsShown returns each text that a message was posted with or edited to, in order.
func textsShown(tb *botnodetest.Cluster) (texts []string) {
	tb.Settle()
	for _, s := range tb.Discord().Ledger().ShownFrom(0) {
		if s.Kind == sim.ShownMessage || s.Kind == sim.ShownEdit {
			texts = append(texts, transcript.Read(s).Content)
		}
	}
	return texts
}

func checkPollEndsAt(t *testing.T, tb *botnodetest.Cluster, want string) {
	t.Helper()
	if got := shown(t, tb); !slices.Equal(got, []string{want}) {
		t.Errorf("the poll ends at %q, want %q", got, want)
	}
}

// failCallbacks has the next first answers fail.
func failCallbacks(t *testing.T, tb *botnodetest.Cluster, fault sim.Fault) {
	t.Helper()
	fault.Kind = "rest_error"
	fault.Bucket = "interactions.callback"
	must(t, tb.Discord().Inject(fault))
}

func awaitFailedRequest(tb *botnodetest.Cluster) {
	tb.Wait("a request has failed", func() bool {
		return slices.ContainsFunc(tb.Discord().Ledger().Requests(), func(r sim.Request) bool { return r.Status == 502 })
	})
}

func TestPollShowsEachCountOnceThoughTheLeaderDies(t *testing.T) {
	counts := []string{"0 votes", "1 votes", "2 votes"}
	for _, defers := range []bool{false, true} {
		for killAfter, last := range counts {
			simtest.Sub(t, fmt.Sprintf("after %s, deferred: %v", last, defers), func(t *testing.T) {
				tb := simbot.Start(t, pollBot, botnodetest.Nodes(3))
				for n, count := range counts {
					if n == 0 {
						tb.Command("poll", map[string]any{"defer": defers}).Expect(count)
					} else {
						tb.Click("vote").Expect(count)
					}
					if n == killAfter {
						tb.KillLeader()
					}
				}
				if got := textsShown(tb); !slices.Equal(got, counts) {
					t.Errorf("users have seen %q", got)
				}
			})
		}
	}
}

func TestRetriedUpdateDoesNotUndoALaterOne(t *testing.T) {
	for _, tookEffect := range []bool{false, true} {
		simtest.Sub(t, fmt.Sprint("the failed request took effect: ", tookEffect), func(t *testing.T) {
			tb := startPoll(t)
			failCallbacks(t, tb, sim.Fault{After: tookEffect})
			first := tb.Click("vote")
			awaitFailedRequest(tb)
			tb.Click("vote").Expect("2 votes")
			first.Callback()
			checkPollEndsAt(t, tb, "2 votes")
		})
	}
}

func TestOvertakenUpdateKeepsWhatTheLaterOneLeaves(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := startPoll(t)
		failCallbacks(t, tb, sim.Fault{})
		tb.Click("vote")
		awaitFailedRequest(tb)
		tb.Click("close").Components()
		checkPollEndsAt(t, tb, "1 votes")
		if left := history(t, tb)[0].Components; len(left) > 0 {
			t.Errorf("the closed poll has the buttons %v", left)
		}
	})
}

func TestCommittedUpdateIsShownThoughItsClickExpires(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := startPoll(t)
		failCallbacks(t, tb, sim.Fault{Count: 1000, MS: 4000})
		tb.Click("vote")
		checkPollEndsAt(t, tb, "1 votes")
	})
}

// Requests that are under way together reach Discord in any order, without any fault.
func TestBurstOfClicksEndsAtItsLastCount(t *testing.T) {
	for _, clicks := range []int{1, 10, 300} {
		simtest.Sub(t, fmt.Sprint(clicks, " clicks"), func(t *testing.T) {
			tb := startPoll(t, botnodetest.Nodes(3))
			tb.Discord().SetLatency(50*time.Millisecond, 250*time.Millisecond)
			ledger := tb.Discord().Ledger()
			before := len(ledger.Requests())
			var all []*botnodetest.Sent
			for range clicks {
				all = append(all, tb.Click("vote"))
			}
			for _, click := range all {
				click.Callback()
			}
			checkPollEndsAt(t, tb, fmt.Sprint(clicks, " votes"))
			most := clicks + 2 // the message is fetched and edited at the end
			if clicks == 1 {
				most = 1
			}
			if requests := len(ledger.RequestsFrom(before)); requests > most {
				t.Errorf("%d clicks have cost %d requests", clicks, requests)
			}
		})
	}
}
