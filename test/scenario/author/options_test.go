package author

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

func TestCommandsTakeRetriesAndATimeout(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var runs atomic.Int32
		tb := simbot.Start(t, func() *botnode.Bot {
			b := doBot(func(i *botnode.Interaction) error {
				runs.Add(1)
				if err := i.Defer(false); err != nil {
					return err
				}
				if end, _ := i.Deadline(); time.Until(end) > 30*time.Second {
					t.Errorf("it has until %v", end)
				}
				return i.SendMessage(nowhere, botnode.Text("hello"))
			})()
			b.SetOptions(botnode.InteractionsHandler, botnode.Retries(2, time.Millisecond),
				botnode.Timeout(30*time.Second))
			return b
		})
		tb.Command("do", nil).Callback()
		if letters, got := tb.DeadLetters(), runs.Load(); len(letters) != 1 || got != 3 {
			t.Errorf("a refused command has run %d times, want 3; letters: %q", got, letters)
		}
	})
}

func TestTimedOutHandlerRunsAgain(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		b := botnode.New()
		botnode.OnRaw(b, "ask", discord.EventMessageCreate, func(c *botnode.Context) error {
			if c.Attempt() == 1 {
				<-c.Done()
				return context.Cause(c)
			}
			return c.KV().Add(fmt.Sprint("attempt ", c.Attempt()), 1)
		}, botnode.Timeout(20*time.Millisecond), botnode.Retries(1, time.Millisecond))
		tb := simbot.Start(t, just(b))
		tb.Say("ask")
		if got := tb.KV("attempt 2"); got != "1" {
			t.Errorf("the second attempt has counted %q", got)
		}
	})
}
