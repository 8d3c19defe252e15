package author

import (
	"fmt"
	"strings"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

const reviewTime = 40 * 24 * time.Hour

type applicants struct {
	Names  string `default:"ada"`
	Button string `default:"accept"` // its custom id, where * is the name; "-" for none
}

// reviewer asks anyone about each applicant of /apply. A button's label is the applicant's name.
func reviewer(opts ...botnode.Option) func() *botnode.Bot {
	return func() *botnode.Bot {
		b := botnode.New()
		botnode.Slash(b, "apply", "x", func(i *botnode.Interaction, o applicants) error {
			for name := range strings.FieldsSeq(o.Names) {
				q := botnode.Question{Message: botnode.Text("%s?", name), Anyone: true, Within: reviewTime}
				if o.Button != "-" {
					q.Message = q.Message.AddActionRow(dgo.NewPrimaryButton(name, strings.ReplaceAll(o.Button, "*", name)))
				}
				if err := i.Ask("review", q, name); err != nil {
					return botnode.UserError("%v", err)
				}
			}
			return nil
		})
		botnode.OnAnswer(b, "review", func(c *botnode.Context, name string, a botnode.Answer) error {
			switch {
			case a.TimedOut():
				return c.Announce(name + " expired")
			case a.Click != nil:
				return a.Click.Announce(name + " accepted")
			}
			return c.Announce(name + ": " + a.Message.Content)
		}, opts...)
		return b
	}
}

// TestQuestionsToAnyoneStayOpenTogether, with buttons of their own or the same ones. Each is answered or times out.
func TestQuestionsToAnyoneStayOpenTogether(t *testing.T) {
	for _, button := range []string{"accept/*", "accept"} {
		simtest.Run(t, func(t *testing.T) {
			tb := simbot.Start(t, reviewer(), botnodetest.Nodes(3), botnodetest.Latency(200*time.Millisecond))
			tb.Command("apply", map[string]any{"names": "ada bob cy", "button": button}).Expect("cy?")
			tb.Command("apply", map[string]any{"names": "dee", "button": button}).Expect("dee?")
			tb.Click("dee").Expect("dee accepted") // before the bot knows the id of that message
			tb.Click("dee").ExpectContains("no longer available")
			tb.Settle()
			tb.KillLeader()
			tb.Advance(reviewTime - time.Hour).ExpectNone()
			tb.Click("bob").Expect("bob accepted")
			tb.Advance(time.Hour).Expect("ada expired").Expect("cy expired").ExpectNone()
			tb.Click("ada").ExpectContains("no longer available")
		})
	}
}

func TestOnAnswerWithRequires(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, reviewer(botnode.Requires(dgo.PermissionManageGuild)))
		mod, ada := tb.Member(dgo.PermissionManageGuild), tb.Member(0)
		ada.Command("apply", nil).Expect("ada?")
		ada.Click("ada").ExpectContains("You need the Manage").Ephemeral()
		mod.Click("ada").Expect("ada accepted")

		for _, there := range []*botnodetest.User{ada, ada.InDM()} {
			there.Command("apply", map[string]any{"button": "-"}).Expect("ada?")
			there.Say("yes").ExpectNone()
		}
		mod.Say("no").Expect("ada: no")
		tb.Advance(reviewTime).Expect("ada expired").ExpectNone()
	})
}

// TestOnAnswerWithOptionsForClicks: they work for clicks, and no message gets around them.
func TestOnAnswerWithOptionsForClicks(t *testing.T) {
	for refusal, option := range map[string]botnode.Option{
		"owner": botnode.OwnerOnly(), "cooldown": botnode.Cooldown(1, time.Hour, botnode.PerGuild),
	} {
		simtest.Run(t, func(t *testing.T) {
			tb := simbot.Start(t, reviewer(option))
			tb.Command("apply", map[string]any{"button": "-"}).ExpectContains("give the question a button")
			tb.Command("apply", map[string]any{"names": "ada bob"}).Expect("bob?")
			tb.AppOwner().Click("ada").Expect("ada accepted")
			tb.Click("bob").ExpectContains(refusal)
			tb.Advance(reviewTime).Expect("bob expired").ExpectNone()
		})
	}
}

func TestOnWithAutoDeferWarns(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		b := reviewer()()
		ignore := func(*botnode.Context, gateway.EventMessageCreate) error { return nil }
		botnode.On(b, "chat", ignore, botnode.AutoDefer(false))
		lines := start(t, just(b), setup{}).warnings("option_ignored").All()
		if len(lines) != 1 {
			t.Fatalf("warnings: %v, want one", lines)
		}
		for _, want := range []string{"AutoDefer", "chat", "only commands", "Timeout"} {
			if got := fmt.Sprint(lines[0].ContextMap()); !strings.Contains(got, want) {
				t.Errorf("the warning lacks %q: %s", want, got)
			}
		}
	})
}
