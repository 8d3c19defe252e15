//go:build unix

package chaos

import (
	"math"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

func TestJudgeFindsAFailedCommandThatHasCommitted(t *testing.T) {
	findPlanted(t, map[string]planted{
		"no first answer reaches Discord": {func(r *run) {
			r.inject(sim.Fault{Kind: "rest_error", Bucket: "interactions.callback", Status: 502, Count: math.MaxInt32})
			time.Sleep(4 * answerWindow)
			r.inject(sim.Fault{Kind: "clear"})
			time.Sleep(answerLimit)
		}, []string{"has failed for its user, and has committed"}, nil},
	})
}
