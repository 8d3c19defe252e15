package admin

import (
	"testing"

	"github.com/botnode/botnode/fsm"
)

func TestAnUnwantedInstallIsCancelled(t *testing.T) {
	n := fsm.WorkerNode{Installs: map[uint64]fsm.Install{1: {State: fsm.InstallRunning}}}
	n.AcceptsDeploys = true
	for next, want := range []string{"cancelled", "running", "cancelled"} {
		if got := describeInstall(&fsm.Releases{Next: uint64(next)}, &n, 1, false); got.State != want {
			t.Errorf("before release %d: %+v, want %s", next, got, want)
		}
	}
}
