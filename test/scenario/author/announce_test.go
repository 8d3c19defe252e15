package author

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// TestAnswersPassAnnouncements: what a command announces has three seconds, and doesn't wait
// behind the messages that Discord takes no faster into the channel.
func TestAnswersPassAnnouncements(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const lines = 7
		tb := simbot.Start(t, func() *botnode.Bot {
			b := botnode.New()
			botnode.On(b, "recite", func(c *botnode.Context, e gateway.EventMessageCreate) error {
				if e.Content != "recite" {
					return nil
				}
				for i := range lines {
					if err := c.Announce(fmt.Sprintf("line %d", i)); err != nil {
						return err
					}
				}
				return nil
			})
			botnode.Slash(b, "hush", "Asks for silence", func(i *botnode.Interaction, _ struct{}) error {
				return i.Announce("soon")
			})
			return b
		}, botnodetest.Discord(func(o *sim.Options) { o.NoRouteLimits = false }))
		tb.Command("hush", nil).Expect("soon") // the first one waits until the command is registered
		recital := tb.Say("recite").Expect("line 0")
		begun := time.Now()
		tb.Command("hush", nil).Expect("soon")
		if late := time.Since(begun); late > 10*time.Millisecond {
			t.Errorf("the answer came after %v", late)
		}
		recital.Expect(fmt.Sprintf("line %d", lines-1))
		said := tb.Messages()
		for i, line := 0, 0; i < len(said); i++ {
			if said[i] == "soon" {
				continue
			}
			if said[i] != fmt.Sprintf("line %d", line) {
				t.Fatalf("message %d is %q", i, said[i])
			}
			line++
		}
	})
}

// TestAnnouncedAfterAnEarlierRunDeferred: a handler whose first run has deferred the answer, and
// whose second one doesn't, is heard all the same.
func TestAnnouncedAfterAnEarlierRunDeferred(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, func() *botnode.Bot {
			b := botnode.New()
			botnode.Slash(b, "weather", "Tells the weather", func(i *botnode.Interaction, _ struct{}) error {
				known, err := i.KV().Get("weather")
				if err == nil {
					return i.Announce(string(known))
				}
				if !errors.Is(err, botnode.ErrNotFound) {
					return err
				}
				if err := i.Defer(false); err != nil {
					return err
				}
				// Somebody else finds out meanwhile.
				if err := b.Store(i).Put("weather", []byte("rain")); err != nil {
					return err
				}
				if err := i.KV().Put("weather", []byte("snow")); err != nil {
					return err
				}
				return i.Announce("snow")
			})
			return b
		})
		tb.Command("weather", nil).Expect("rain")
	})
}
