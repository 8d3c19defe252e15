package author

import (
	"errors"
	"slices"
	"testing"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// A public answer after botnode's private deferral is a follow-up, which has no nonce. A lost response has the same
// effect as a node that dies during the request. The handler that replies then fails once more, with the stub gone.
func TestAnswerInPlaceOfADeferralIsShownOnceThoughItsResponseIsLost(t *testing.T) {
	failTwice := func(i *botnode.Interaction) error {
		if i.Attempt() <= 2 {
			return errors.New("once more")
		}
		return nil
	}
	for name, acts := range map[string][]act{
		"reply": {replying("a"), editing("a"), failTwice}, "announce": {announcing("a")},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			deferred := make(chan struct{})
			tb := simbot.Start(t, func() *botnode.Bot {
				b := botnode.New()
				botnode.Slash(b, "do", "Does it", func(i *botnode.Interaction, _ struct{}) error {
					<-deferred
					return inTurn(i, acts)
				})
				return b
			})
			must(t, tb.Discord().Inject(sim.Fault{Kind: "rest_error", Bucket: "webhooks.execute", After: true}))
			tb.Command("do", nil).Callback()
			close(deferred)
			if left := shown(t, tb); !slices.Equal(left, []string{"a"}) {
				t.Errorf("%q are left", left)
			}
		})
	}
}
