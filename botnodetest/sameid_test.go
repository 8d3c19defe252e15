package botnodetest_test

import (
	"testing"

	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// TestAnswersInASessionOfAnOldID: a server gives the next session the id of the last one, and
// its numbers begin again. The answers are other messages all the same.
func TestAnswersInASessionOfAnOldID(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, newPing, botnodetest.Discord(func(o *sim.Options) { o.SameSessionID = true }))
		say := func() {
			for range 8 {
				tb.Say("!ping").Expect("pong")
			}
		}
		say()
		for _, kind := range []string{"expire", "cut"} {
			if err := tb.Discord().Inject(sim.Fault{Kind: kind}); err != nil {
				t.Fatal(err)
			}
		}
		tb.Wait("another session", func() bool { return len(tb.Discord().LiveSessions()) == 1 })
		tb.Settle()
		say()
	})
}
