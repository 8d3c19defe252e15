package cli

import (
	"testing"

	"github.com/botnode/botnode/fsm"
)

func TestUnholdWorksUnderBothNames(t *testing.T) {
	onWorkerBed(t, 0, func(b *workerBed) {
		for _, name := range []string{"unhold", "release"} {
			b.commit(&fsm.HoldBots{Why: "a test"})
			b.run(name, 0, "^the bots are no longer on hold")
			b.run(name, 0, "^nothing to do: the bots aren't on hold\n$")
		}
	})
}
