package cli

import (
	"testing"

	"github.com/botnode/botnode/fsm"
)

func TestDoctorPassesBeforeAndAfterAnUpgradeIsFinalized(t *testing.T) {
	onWorkerBed(t, fsm.KnownRules-1, func(b *workerBed) {
		b.run("doctor", 0, "note the cluster stays on the older data format", "botnode upgrade finalize")
		b.run("upgrade finalize", 0, "is now active")
		b.run("doctor", 0, "note the cluster is already at rules version", "there is nothing to do")
	})
}
