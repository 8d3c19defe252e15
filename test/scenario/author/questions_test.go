package author

import (
	"sync/atomic"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

type order struct{ What string }

// waiter takes orders by asking: /order, then how many, then whether they are sure.
func waiter() *botnode.Bot {
	b := botnode.New()
	sure := []dgo.LayoutComponent{dgo.NewActionRow(dgo.NewPrimaryButton("Yes", "sure/yes"),
		dgo.NewDangerButton("No", "sure/no"))}
	botnode.Slash(b, "order", "An order", func(i *botnode.Interaction, _ struct{}) error {
		question := botnode.Question{Message: dgo.MessageCreate{Content: "How many?"}, Within: time.Hour}
		return i.Ask("how many", question, order{"tea"})
	})
	botnode.OnAnswer(b, "how many", func(c *botnode.Context, o order, a botnode.Answer) error {
		if a.TimedOut() {
			return c.Reply("No " + o.What + ", then.")
		}
		o.What = a.Message.Content + " " + o.What
		return c.Ask("sure", botnode.Question{Message: dgo.MessageCreate{Content: o.What + "?", Components: sure}}, o)
	})
	botnode.OnAnswer(b, "sure", func(c *botnode.Context, o order, a botnode.Answer) error {
		switch {
		case a.TimedOut():
			return c.Reply("Too late for " + o.What + ".")
		case a.Click.Component().CustomID() == "sure/no":
			return a.Click.Reply("Nothing, then.")
		}
		if err := c.KV().Add("orders", 1); err != nil {
			return err
		}
		return a.Click.Reply("Here is " + o.What + ".")
	}, botnode.Clicks())
	botnode.On(b, "chatter", func(c *botnode.Context, e gateway.EventMessageCreate) error {
		return c.KV().Add("messages", 1)
	})
	return b
}

// TestQuestionsOutliveNodes: each is answered once, by who was asked, or its time is up.
func TestQuestionsOutliveNodes(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, waiter, botnodetest.Nodes(3))
		users := tb.Users(tb.GuildIDs()[0])
		asked, other := users[0], users[1]
		tb.Command("order", nil).Expect("How many?")
		for _, id := range tb.Nodes() { // not one of those that run now has seen the question
			tb.Kill(id)
			tb.Restart(id)
			tb.Settle()
		}
		other.Say("7").ExpectNone()
		asked.Say("2").Expect("2 tea?")
		other.Click("sure/yes").Expect("This is no longer available. Run the command again.")
		asked.Click("sure/yes").Expect("Here is 2 tea.")
		asked.Click("sure/yes").Expect("This is no longer available. Run the command again.")
		asked.Say("3").ExpectNone()

		tb.Command("order", nil).Expect("How many?")
		tb.Advance(59 * time.Minute).ExpectNone()
		tb.Advance(time.Minute).Expect("No tea, then.")
		asked.Say("4").ExpectNone()
		if n := tb.KV("orders"); n != "1" {
			t.Errorf("%s orders, want 1", n)
		}
	})
}

// quiz asks everybody until somebody knows it.
func quiz() *botnode.Bot {
	b := botnode.New()
	ask := func(c *botnode.Context, text string) error {
		return c.Ask("sum", botnode.Question{Message: dgo.MessageCreate{Content: text}, Anyone: true}, "4")
	}
	botnode.On(b, "quiz", func(c *botnode.Context, e gateway.EventMessageCreate) error {
		if e.Content != "quiz" {
			return nil
		}
		return ask(c, "2 and 2?")
	})
	botnode.OnAnswer(b, "sum", func(c *botnode.Context, want string, a botnode.Answer) error {
		switch {
		case a.TimedOut():
			return c.Reply("Nobody.")
		case a.Message.Content != want:
			return ask(c, "Not "+a.Message.Content+".")
		}
		return c.Reply("Yes, " + a.Message.Author.Username + ".")
	})
	return b
}

// TestAnyoneMayAnswer, but for the bot, whose question comes back to it as a message.
func TestAnyoneMayAnswer(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, quiz)
		users := tb.Users(tb.GuildIDs()[0])
		tb.Say("quiz").Expect("2 and 2?").ExpectNone()
		users[1].Say("5").Expect("Not 5.").ExpectNone()
		users[2].Say("4").Expect("Yes, user3.").ExpectNone()
		users[0].Say("4").ExpectNone()
	})
}

// TestEarlierMessagesAreNoAnswers, not even the one that has caused the question, however late they are looked at.
func TestEarlierMessagesAreNoAnswers(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		shown := make(chan struct{})
		tb := simbot.Start(t, func() *botnode.Bot {
			b := quiz()
			b.SetOptions("quiz", botnode.InOrder(botnode.Unordered))
			botnode.On(b, "holds-up-the-channel", func(c *botnode.Context, _ gateway.EventMessageCreate) error {
				select {
				case <-shown:
				case <-c.Done():
				}
				return nil
			})
			return b
		})
		tb.Say("first")
		tb.Say("4")
		asked := tb.Say("quiz").Expect("2 and 2?")
		close(shown)
		asked.ExpectNone()
		tb.Say("4").Expect("Yes, user1.")
	})
}

// TestMiddlewareIsAroundAnswers, once, and around the commands that are registered after them.
func TestMiddlewareIsAroundAnswers(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var turns atomic.Int64
		tb := simbot.Start(t, func() *botnode.Bot {
			b := botnode.New()
			b.Use(func(next botnode.HandlerFunc) botnode.HandlerFunc {
				return func(c *botnode.Context) error {
					turns.Add(1)
					return next(c)
				}
			})
			botnode.OnAnswer(b, "sure", func(_ *botnode.Context, _ int,
				a botnode.Answer) error {
				return a.Click.Reply("Fine.")
			}, botnode.Clicks())
			botnode.Slash(b, "ask", "Asks", func(i *botnode.Interaction, _ struct{}) error {
				return i.Ask("sure",
					botnode.Question{Message: dgo.MessageCreate{Content: "Sure?", Components: []dgo.LayoutComponent{
						dgo.NewActionRow(dgo.NewPrimaryButton("Yes", "yes")),
					}}}, 0)
			})
			return b
		})
		tb.Command("ask", nil).Expect("Sure?")
		tb.Click("yes").Expect("Fine.")
		if n := turns.Load(); n != 2 {
			t.Errorf("the middleware was around %d turns, want 2", n)
		}
	})
}

// TestClicksOnQuestionsOfOthers are no answers: two users are asked the same, with the same buttons.
func TestClicksOnQuestionsOfOthers(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, waiter)
		users := tb.Users(tb.GuildIDs()[0])
		for _, user := range users[:2] {
			user.Command("order", nil).Expect("How many?")
			user.Say("2").Expect("2 tea?")
		}
		tb.Settle()
		// the newest message asks the other one
		users[0].Click("sure/yes").Expect("This is no longer available. Run the command again.")
		users[1].Click("sure/yes").Expect("Here is 2 tea.")
		if n := tb.KV("orders"); n != "1" {
			t.Errorf("%s orders, want 1", n)
		}
	})
}
