package author

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// /ban and /warn take their numbers from one counter, and /ban is still at work when /warn announces its own.
func TestCommandBehindASlowOneIsDeferred(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var counted atomic.Bool
		next := func(i *botnode.Interaction) (int64, error) { return i.KV().Increment("case", 1) }
		tb := simbot.Start(t, func() *botnode.Bot {
			b := botnode.New()
			botnode.Slash(b, "ban", "Bans", func(i *botnode.Interaction, _ struct{}) error {
				n, err := next(i)
				if err := errors.Join(err, i.Defer(false)); err != nil {
					return err
				}
				counted.Store(true)
				time.Sleep(4 * time.Second) // longer than an answer may take, and shorter than commits wait
				return editing(fmt.Sprint("ban ", n))(i)
			})
			botnode.Slash(b, "warn", "Warns", func(i *botnode.Interaction, _ struct{}) error {
				n, err := next(i)
				if err != nil {
					return err
				}
				return i.AnnounceMessage(botnode.Text("warn %d", n).WithEphemeral(true))
			})
			return b
		})
		tb.Command("ban", nil)
		tb.Wait("/ban has counted", counted.Load)
		if tb.Command("warn", nil).Callback().Type != int(dgo.InteractionResponseTypeDeferredCreateMessage) {
			t.Error("/warn isn't deferred")
		}
		if got := shown(t, tb); !slices.Equal(got, []string{"ban 1", "warn 2 (ephemeral)"}) || tb.KV("case") != "2" {
			t.Errorf("shown: %q; the counter is %s", got, tb.KV("case"))
		}
	})
}

// The deferral of an earlier run is public, and the next run has a secret to tell.
func TestPrivateAnswerStaysOutOfAPublicDeferral(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, func() *botnode.Bot {
			b := botnode.New()
			botnode.Slash(b, "do", "Does", func(i *botnode.Interaction, _ struct{}) error {
				outside, err := b.REST() // as botnode defers
				if err == nil {
					public := dgo.InteractionResponse{Type: dgo.InteractionResponseTypeDeferredCreateMessage}
					err = outside.CreateInteractionResponse(i.ID(), i.Token(), public)
				}
				if err == nil {
					err = i.Defer(true)
				}
				if err == nil {
					_, err = i.Edit(dgo.MessageUpdate{Content: new("secret")})
				}
				return err
			})
			b.SetOptions(botnode.InteractionsHandler, botnode.AnyAge())
			return b
		})
		tb.Command("do", nil).Expect("secret")
		if got, want := shown(t, tb), []string{"secret (ephemeral)"}; !slices.Equal(got, want) {
			t.Errorf("shown: %q, want %q", got, want)
		}
	})
}

// An interaction was deferred for a run whose commit had to wait, and the next run answers by itself.
func TestReplyFillsInWhatAnEarlierRunDeferred(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, doBot(func(i *botnode.Interaction) error {
			if i.Attempt() > 1 {
				return i.RespondEphemeral("sold out")
			}
			return errors.Join(i.Defer(false), errors.New("once more"))
		}))
		tb.Command("do", nil).Expect("sold out")
		if got, want := shown(t, tb), []string{"sold out (ephemeral)"}; !slices.Equal(got, want) {
			t.Errorf("shown: %q, want %q", got, want)
		}
	})
}
