package inspect

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/terminal"
)

func TestFirstStartPromisesNoEvents(t *testing.T) {
	var out strings.Builder
	progress := RestartProgress{Printer: &terminal.Printer{Out: &out}}
	progress.ShowWorker(&api.Worker{BeforeFirstLogin: true, Restart: &api.RestartStep{Step: api.StepStarting}})
	if got := out.String(); !strings.Contains(got, "no events from before its first login") {
		t.Error(got)
	}
}
