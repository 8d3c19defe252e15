package author

import (
	"fmt"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// slowBot has the command "slow", which runs f when Discord takes no first answer any more.
func slowBot(f func(*botnode.Interaction) error, opts ...botnode.Option) func() *botnode.Bot {
	return func() *botnode.Bot {
		b := botnode.New()
		botnode.Slash(b, "slow", "x", func(i *botnode.Interaction, _ struct{}) error {
			if err := pause.For(i, 4*time.Second); err != nil {
				return err
			}
			return f(i)
		}, opts...)
		b.Component("whose", func(i *botnode.Interaction) error {
			cause := i.Interaction.(dgo.ComponentInteraction).Message.Interaction
			if cause == nil {
				return i.Reply("nobody's")
			}
			return i.Reply(fmt.Sprint(cause.Name, " of ", cause.User.ID))
		})
		return b
	}
}

func TestHandlerIsDeferredInTimeFromAfar(t *testing.T) {
	for name, c := range map[string]struct {
		roundTrip time.Duration
		eventMS   int
	}{"slow requests": {roundTrip: 2200 * time.Millisecond}, "late events": {eventMS: 1200}} {
		simtest.Sub(t, name, func(t *testing.T) {
			bot := slowBot(func(i *botnode.Interaction) error { return i.RespondEphemeral("done") })
			tb := simbot.Start(t, bot, botnodetest.Nodes(1), botnodetest.Latency(c.roundTrip),
				botnodetest.Timeout(time.Minute))
			if err := tb.Discord().Inject(sim.Fault{Kind: "delay", MS: c.eventMS}); err != nil {
				t.Fatal(err)
			}
			for range 3 {
				tb.Command("slow", nil).Expect("done")
			}
		})
	}
}

func TestClickOnALateAnswerNamesItsCommand(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, slowBot(func(i *botnode.Interaction) error {
			return i.Respond(botnode.Text("menu").AddActionRow(dgo.NewPrimaryButton("Whose", "whose")))
		}))
		ada := tb.Member(0)
		ada.Command("slow", nil).Expect("menu").Public()
		ada.Click("Whose").Expect(fmt.Sprint("slow of ", ada.ID))
	})
}

func TestLateAnswerLeavesAUserInstallItsFollowUps(t *testing.T) {
	for name, send := range map[string]func(*botnode.Interaction, dgo.MessageCreate) error{
		"respond": (*botnode.Interaction).Respond, "announce": (*botnode.Interaction).AnnounceMessage,
	} {
		for _, onlyPrivate := range []bool{false, true} {
			simtest.Sub(t, fmt.Sprint(name, ", only private: ", onlyPrivate), func(t *testing.T) {
				texts := []string{"<@1>", "1", "2", "3", "4", "5"}
				tb := simbot.Start(t, slowBot(func(i *botnode.Interaction) error {
					for _, text := range texts {
						if err := send(i, botnode.Text("%s", text).WithAllowedMentions(pingUsers)); err != nil {
							return err
						}
					}
					return nil
				}, botnode.UserInstall(), botnode.AutoDefer(false)))
				in := sim.Interact{Name: "slow", Channel: sim.ForeignChannel, NoExternalApps: onlyPrivate}
				if _, err := tb.Discord().Interact(in); err != nil {
					t.Fatal(err)
				}
				_ = pause.For(t.Context(), 10*time.Second) // on the virtual clock
				if got := tb.Discord().History(sim.ForeignChannel); len(got) != len(texts) {
					t.Errorf("%d of %d messages are shown", len(got), len(texts))
				}
			})
		}
	}
}

var pingUsers = &dgo.AllowedMentions{Parse: []dgo.AllowedMentionType{dgo.AllowedMentionTypeUsers}}
