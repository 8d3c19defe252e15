package author

import (
	"testing"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// marking returns middleware that appends its name to the key "passed".
func marking(name string) botnode.Middleware {
	return func(next botnode.HandlerFunc) botnode.HandlerFunc {
		return func(c *botnode.Context) error {
			passed, _ := c.KV().Get("passed")
			if err := c.KV().Put("passed", []byte(string(passed)+name)); err != nil {
				return err
			}
			return next(c)
		}
	}
}

// tellPassed answers with the middleware that the interaction has passed.
func tellPassed(i *botnode.Interaction) error {
	passed, _ := i.KV().Get("passed")
	i.KV().Delete("passed")
	return i.Announce("passed " + string(passed) + i.Var("id"))
}

func TestMiddlewareWrapsWhatIsRegisteredAfterIt(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tell := func(i *botnode.Interaction, _ struct{}) error { return tellPassed(i) }
		tb := simbot.Start(t, func() *botnode.Bot {
			b := botnode.New()
			b.Use(marking("a"))
			botnode.Slash(b, "help", "x", tell)
			config := b.Group("config", "x")
			botnode.Slash(b, "ask", "x", func(i *botnode.Interaction, _ struct{}) error {
				i.KV().Delete("passed")
				row := dgo.NewActionRow(dgo.NewPrimaryButton("Yes", "yes"), dgo.NewPrimaryButton("Vote", "vote/7"))
				return i.Ask("sure", botnode.Question{Message: dgo.MessageCreate{Content: "Sure?",
					Components: []dgo.LayoutComponent{row}}}, 0)
			})
			b.Use(marking("b"), marking("c"))
			botnode.Slash(b, "ban", "x", tell)
			botnode.Slash(config, "set", "x", tell)
			b.Use(marking("d"))
			b.Component("vote/{id}", tellPassed)
			b.Modal("form", tellPassed)
			b.Unrouted(tellPassed)
			botnode.OnAnswer(b, "sure", func(_ *botnode.Context, _ int, a botnode.Answer) error {
				return tellPassed(a.Click)
			}, botnode.Clicks())
			return b
		})
		tb.Command("help", nil).Expect("passed a")
		tb.Command("ban", nil).Expect("passed abc")
		tb.Command("config", map[string]any{"set": map[string]any{}}).Expect("passed abc")
		tb.Command("ask", nil).Expect("Sure?")
		tb.Click("yes").Expect("passed abcd")
		tb.Click("vote/7").Expect("passed abcd7")
		tb.Submit("form", nil).Expect("passed abcd")
		tb.Click("yes").Expect("passed abcd") // unrouted, now that the question is answered
	})
}
