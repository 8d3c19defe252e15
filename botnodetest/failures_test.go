package botnodetest_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/faket"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// failure runs a test that has to fail, and returns what it has printed.
func failure(t *testing.T, test func(ft *faket.T)) string {
	t.Helper()
	ft := &faket.T{Quiet: true}
	ft.Run(func() { test(ft) })
	if !ft.Failed() {
		t.Error("the test did not fail")
	}
	return ft.Noted()
}

func TestEachExpectationCanFail(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		failure(t, func(ft *faket.T) {
			tb := simbot.Start(ft, desk)
			ada, bob := tb.Member(0), tb.Member(0)
			card := func() *botnodetest.Sent { return ada.Command("card", nil) }
			named := func() *botnodetest.Sent { return ada.Submit("name", map[string]string{"text": "Ada"}) }
			elsewhere := tb.ChannelIDs(tb.GuildIDs()[0])[1]
			card().Ephemeral()
			failEach(t, ft, map[string]func(){
				`an answer with ["Rank" "xp: 8"] to`:  func() { card().ExpectContains("Rank", "xp: 8") },
				`the modal "Old name" in response to`: func() { ada.Click("rename").ExpectModal("Old name") },
				`the choices ["tea"] in response to`:  func() { card().ExpectChoices("tea") },
				"didn't arrive in #text-1":            func() { card().In(elsewhere).ExpectContains() },
				"didn't arrive in direct messages":    func() { card().To(ada).ExpectContains() },
				"isn't ephemeral":                     func() { named().Ephemeral() },
				"isn't public":                        func() { card().Public() },
				"isn't an edit":                       func() { card().Edited() },
				`has no embed with ["Rank" "Next"]`:   func() { card().Embed("Rank", "Next") },
				`have the components ["Next"]`:        func() { card().Components("Next") },
				`have the components ["Back"`:         func() { card().Components("Back", "Next", "Rename") },
				`has no file "rank.png"`:              func() { card().File("rank.png") },
				`doesn't contain ["eight"]`:           func() { card().File("rank.txt", "eight") },
				`>"], not []`:                         func() { card().Pings() },
				`pings [], not ["@here"]`:             func() { named().Pings("@here") },
				"is not a message":                    func() { ada.Click("rename").Message() },
				`"Back" is disabled`:                  func() { ada.Click("Back") },
				"in a message for another user":       func() { bob.Click("Next") },
				"neither a channel nor a guild":       func() { bob.In(ada.ID) },
				"deleting the command /card":          func() { tb.Delete(card()) },
			})
		})
	})
}

// failEach runs steps that have to fail, each with its key in the first line of the failure.
func failEach(t *testing.T, ft *faket.T, steps map[string]func()) {
	t.Helper()
	for want, step := range steps {
		before, ended := len(ft.Noted()), make(chan bool)
		go func() { // a failure ends its goroutine
			defer close(ended)
			step()
		}()
		<-ended
		if first, _, _ := strings.Cut(ft.Noted()[before:], "\n"); !strings.Contains(first, want) {
			t.Errorf("the failure is %q, want %q in it", first, want)
		}
	}
}

// failAfterAKill fails a test on three nodes, after the bot has done something of each kind.
func failAfterAKill(ft *faket.T) {
	tb := simbot.Start(ft, func() *botnode.Bot {
		b := desk()
		b.OnStart(func(t *botnode.Task, _ botnode.Start) error {
			t.Logger().Info("a task's line")
			return nil
		})
		botnode.Slash(b, "break", "break", func(*botnode.Interaction, struct{}) error { return botnode.Final(errors.New("out of paper")) })
		return b
	}, botnodetest.Nodes(3))
	ada := tb.Member(0)
	tb.KillLeader()
	ada.Command("card", nil).Ephemeral()
	tb.Deny(ada.Guild, dgo.PermissionManageChannels)
	ada.Command("open", nil)
	ada.Command("break", nil)
	tb.DeadLetters()
	ft.Error("a check of the test's own")
}

func TestAFailedTestPrintsWhatTheBotDid(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		t.Setenv("BOTNODETEST_LOG", "")
		report := failure(t, failAfterAKill)
		for _, want := range []string{
			"test: kill of node", "test: command /card by user", "INFO dealing a card", "INFO a task's line",
			"bot in #text-0 (ephemeral): for <@", "| xp: 7", "file rank.txt (5 B)", "[Back] disabled",
			"/channels: 403 Forbidden, 50013 Missing Permissions)", "out of paper", "BOTNODETEST_LOG=1",
		} {
			if !strings.Contains(report, want) {
				t.Errorf("%q isn't in:\n%s", want, report)
			}
		}
		const routine = "shard is live"
		if strings.Contains(report, routine) {
			t.Errorf("the report has the nodes' own lines:\n%s", report)
		}
		t.Setenv("BOTNODETEST_LOG", "1")
		report = failure(t, func(ft *faket.T) { simbot.Start(ft, desk).Say("hi").Answer() })
		for _, want := range []string{routine, "1 IDENTIFYs", "node1 is the leader", `test: message "hi"`} {
			if !strings.Contains(report, want) {
				t.Errorf("%q isn't in:\n%s", want, report)
			}
		}
	})
}

// The only node is down for longer than an interaction lives.
func TestAnOutageDoesntUseUpAnInteractionsTime(t *testing.T) {
	for name, window := range map[string]time.Duration{"by default": 0, "in real time": 3 * time.Second} {
		simtest.Sub(t, name, func(t *testing.T) {
			clock := botnodetest.Discord(func(o *sim.Options) { o.AckWindow = window })
			tb := botnodetest.Start(t, desk, clock)
			tb.Command("card", nil)
			tb.Settle()
			tb.Kill("node1")
			sent := tb.Command("card", nil)
			time.Sleep(3100 * time.Millisecond)
			tb.Restart("node1")
			if window == 0 {
				sent.Embed("Rank")
			} else {
				sent.ExpectNone()
			}
		})
	}
}
