package cluster

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
)

func TestCommandsTakeRetriesAndATimeout(t *testing.T) {
	t.Parallel()
	var runs atomic.Int32
	tb := botnodetest.Start(t, func() *botnode.Bot {
		b := doBot(func(i *botnode.Interaction) error {
			runs.Add(1)
			if err := i.Defer(false); err != nil {
				return err
			}
			if end, _ := i.Deadline(); time.Until(end) > 30*time.Second {
				t.Errorf("it has until %v", end)
			}
			return i.Send(nowhere, "hello")
		})()
		b.SetOptions(botnode.InteractionsHandler, botnode.Retries(2, time.Millisecond), botnode.Timeout(30*time.Second))
		return b
	}, patient, botnodetest.Timeout(time.Minute))
	tb.Command("do", nil).Callback()
	if letters, got := tb.DeadLetters(), runs.Load(); len(letters) != 1 || got != 3 {
		t.Errorf("a refused command has run %d times, want 3; letters: %q", got, letters)
	}
}
