package botnode_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/internal/testkit/faket"
)

// The handler fails after a call that costs money. Its second attempt gets the stored result, and doesn't pay again.
func ExampleStep() {
	var paidCalls atomic.Int32
	newBot := func() *botnode.Bot {
		bot := botnode.New()
		botnode.On(bot, "draw", func(c *botnode.Context, e gateway.EventMessageCreate) error {
			subject, ok := strings.CutPrefix(e.Content, "!draw ")
			if !ok {
				return nil
			}
			picture, err := botnode.Step(c, "draw", func(context.Context, string) (string, error) {
				paidCalls.Add(1) // a real bot calls the service here, with the string as its idempotency key
				return subject + ".png", nil
			})
			if err != nil {
				return err
			}
			if c.Attempt() == 1 {
				return errors.New("something fails after the call")
			}
			return c.Replyf("Attempt %d has %s.", c.Attempt(), picture)
		})
		return bot
	}

	t := faket.New() // in a test: its *testing.T
	defer t.End()
	tb := botnodetest.Start(t, newBot)
	fmt.Println(tb.Say("!draw cat").Answer())
	fmt.Println("paid calls:", paidCalls.Load())
	// Output:
	// Attempt 2 has cat.png.
	// paid calls: 1
}

// A story is written word by word, as a language model would write it. The user sees one message that grows, and the
// handler gets the whole text at the end.
func ExampleStream() {
	newBot := func() *botnode.Bot {
		bot := botnode.New()
		botnode.Slash(bot, "story", "Tell a story", func(i *botnode.Interaction, _ struct{}) error {
			story, err := botnode.Stream(i, "story", func(_ context.Context, _ string, w io.Writer) error {
				for _, word := range []string{"Once ", "upon ", "a ", "time."} {
					if _, err := io.WriteString(w, word); err != nil {
						return err
					}
				}
				return nil
			})
			if err != nil {
				return err
			}
			return i.KV().Put("last story", []byte(story))
		})
		return bot
	}

	t := faket.New() // in a test: its *testing.T
	defer t.End()
	tb := botnodetest.Start(t, newBot)
	tb.Command("story", nil).Expect("Once upon a time.")
	fmt.Println(tb.KV("last story"))
	// Output: Once upon a time.
}
