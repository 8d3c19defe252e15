package author

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/internal/author/interactions"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

func TestAutoDeferKeepsWhatAnEditWouldLose(t *testing.T) {
	for name, send := range map[string]func(*botnode.Interaction, dgo.MessageCreate) error{
		"respond": (*botnode.Interaction).Respond, "announce": (*botnode.Interaction).AnnounceMessage,
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			answers := make(chan dgo.MessageCreate, 1)
			tb := simbot.Start(t, func() *botnode.Bot {
				b := doBot(func(i *botnode.Interaction) error { return send(i, <-answers) })()
				b.SetOptions(botnode.InteractionsHandler, botnode.AutoDefer(false))
				return b
			})
			defer close(answers)
			mention := fmt.Sprintf("<@%d>", tb.Users(tb.GuildIDs()[0])[2].ID)
			for _, m := range []dgo.MessageCreate{
				{Content: mention}, {Content: "spoken", TTS: true},
				{Content: "silent", Flags: dgo.MessageFlagSuppressNotifications}, {Content: "…"},
			} {
				sent := tb.Command("do", nil)
				sent.Callback()
				answers <- m
				if got := sent.Message(); got.Content != m.Content || got.TTS != m.TTS || got.Flags != m.Flags {
					t.Errorf("the answer is %+v, want %+v", got, m)
				}
			}
			if left := shown(t, tb); len(left) != 4 || !slices.Equal(tb.Pinged(), []string{mention}) {
				t.Errorf("%q are left, and %q pinged", left, tb.Pinged())
			}
		})
	}
}

func TestHandlerAnswersAfterItHasPurgedItsAutoDeferral(t *testing.T) {
	purge := func(i *botnode.Interaction) error {
		api, err := i.REST()
		if err != nil {
			return err
		}
		thinking, err := api.GetInteractionResponse(i.ApplicationID(), i.Token())
		if err != nil {
			return err
		}
		return api.DeleteMessage(thinking.ChannelID, thinking.ID)
	}
	for name, acts := range map[string][]act{
		"reply": {purge, replying("a"), editing("b"), whispering("s")},
		"defer": {purge, deferring(false), editing("b")},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			deferred := make(chan struct{})
			result := make(chan error, 1)
			tb := simbot.Start(t, func() *botnode.Bot {
				b := doBot(func(i *botnode.Interaction) error {
					<-deferred
					result <- inTurn(i, acts)
					return nil
				})()
				b.SetOptions(botnode.InteractionsHandler, botnode.AutoDefer(false))
				return b
			})
			tb.Command("do", nil).Callback()
			close(deferred)
			if err := <-result; err != nil {
				t.Fatal(err)
			}
			if left := shown(t, tb); !slices.Equal(left, []string{"b"}) {
				t.Errorf("%q are left", left)
			}
		})
	}
}

// The first run takes some steps of a deferral's replacement, as one does whose node dies.
func TestRepeatFinishesTheReplacementOfADeferral(t *testing.T) {
	stub := func(i *botnode.Interaction) error { return errorOf(i.Edit(interactions.Stub())) }
	followUp := func(i *botnode.Interaction) error {
		api, err := i.REST()
		if err != nil {
			return err
		}
		secret, key := botnode.Text("s").WithEphemeral(true), i.RequestKey("botnode.answer/0")
		return errorOf(api.CreateFollowupMessage(i.ApplicationID(), i.Token(), secret, key))
	}
	steps := []act{deferring(false), stub, followUp}
	for n := range steps {
		simtest.Sub(t, fmt.Sprint("after step ", n), func(t *testing.T) {
			secret := whispering("s")
			scenes := map[string]scene{
				"secret":      {false, []act{secret}, []string{"s (private)"}},
				"defer":       {false, []act{deferring(false), secret, replying("a")}, []string{"s (private)", "a"}},
				"secret-edit": {false, []act{secret, editing("e")}, []string{"e (private)"}},
				"click":       {true, []act{secret, updating("u")}, []string{"u", "s (private)"}},
			}
			tb := simbot.Start(t, func() *botnode.Bot {
				return sceneBot(scenes, func(i *botnode.Interaction, name string) error {
					if i.Attempt() == 1 {
						return errors.Join(inTurn(i, steps[:n+1]), errors.New("once more"))
					}
					return inTurn(i, scenes[name].acts)
				})
			})
			checkScenes(t, tb, scenes, playAll(tb, scenes))
		})
	}
}
