package author

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/untyped"
)

type reminder struct{ User, Text string }

// reminders takes "in 3h tea", "never tea" and "now tea".
func reminders() *botnode.Bot {
	b := botnode.New()
	botnode.NewTimer(b, "remind", func(c *botnode.Context, r reminder) error {
		if _, err := c.KV().Increment("reminded", 1); err != nil {
			return err
		}
		return c.Reply(fmt.Sprintf("<@%s>: %s", r.User, r.Text))
	})
	botnode.On(b, "talk", func(c *botnode.Context, e gateway.EventMessageCreate) error {
		word, text, _ := strings.Cut(e.Content, " ")
		r := reminder{User: e.Author.ID.String(), Text: text}
		switch word {
		case "never":
			there, err := untyped.Timer("remind").Cancel(c, text)
			if err != nil {
				return err
			}
			return c.Reply(fmt.Sprintf("there: %v", there))
		case "now":
			return untyped.Timer("remind").After(c, 0, r)
		}
		d, err := time.ParseDuration(word)
		if err != nil {
			return nil
		}
		return untyped.Timer("remind").After(c, d, r, botnode.TimerKey(text))
	})
	return b
}

// TestTakenBackWhileItRuns: the function has begun when its timer is taken back. So what it writes
// doesn't count, and who took it back is told that it was there.
func TestTakenBackWhileItRuns(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		begun := make(chan struct{})
		held, goOn := context.WithCancel(t.Context())
		tb := simbot.Start(t, func() *botnode.Bot {
			b := botnode.New()
			botnode.NewTimer(b, "refund", func(c *botnode.Context, coins int64) error {
				if coins == 7 {
					close(begun)
					<-held.Done()
				}
				return c.KV().Add("refunded", coins)
			})
			botnode.On(b, "bets", func(c *botnode.Context, e gateway.EventMessageCreate) error {
				if e.Content == "bet" {
					return untyped.Timer("refund").After(c, 0, 7, botnode.TimerKey("bet"))
				}
				there, err := untyped.Timer("refund").Cancel(c, "bet")
				if err == nil && there {
					err = c.KV().Add("won", 7)
				}
				return err
			})
			return b
		})
		tb.Say("bet")
		<-begun
		tb.Say("won")
		tb.Wait("the bet is won", func() bool { return tb.KV("won") == "7" })
		goOn()
		tb.Settle()
		tb.Say("won")
		tb.Settle()
		if refunded, won := tb.KV("refunded"), tb.KV("won"); refunded != "" || won != "7" {
			t.Errorf("refunded %q, won %q; want nothing and 7", refunded, won)
		}
	})
}

// TestTimers run once at their time, whoever dies, and not if they were taken back.
func TestTimers(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, reminders, botnodetest.Nodes(3))
		user := tb.Users(tb.GuildIDs()[0])[0]
		is := func(text string) string { return fmt.Sprintf("<@%d>: %s", user.ID, text) }
		tb.Say("now tea").Expect(is("tea"))
		tb.Say("24h milk")
		tb.Say("72h sugar")
		tb.Say("1h milk") // in place of the first one
		tb.Say("1h salt")
		tb.Settle()
		tb.Say("never salt").Expect("there: true")
		tb.Say("never pepper").Expect("there: false")
		dead := tb.KillLeader()
		tb.Advance(2 * time.Hour).Expect(is("milk")).ExpectNone()
		tb.Restart(dead)
		tb.Advance(100 * time.Hour).Expect(is("sugar")).ExpectNone()
		if n := tb.KV("reminded"); n != "3" {
			t.Errorf("reminded %s times, want 3", n)
		}
	})
}
