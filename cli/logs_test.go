package cli

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
)

func TestLogsRefusesFlagsThatDoNotFit(t *testing.T) {
	for line, want := range map[string]string{
		"-C 2": "need --grep", "--grep x -A 101": "between 0 and 100", "-f --until 1h": "mutually exclusive",
	} {
		code, _, errOut := runAgainst(t, nil, "", strings.Fields("logs "+line)...)
		if code != errs.ExitUsage || !strings.Contains(errOut, want) {
			t.Errorf("%s: exit code %d: %s", line, code, errOut)
		}
	}
}

func TestLogsSaysThatAFloodMayHideMatches(t *testing.T) {
	page := api.Logs{Dropped: []api.DroppedLogs{{Node: "joe", Why: api.DroppedForRate, AtMS: 1}}}
	_, _, errOut := runAgainst(t, answering(page), "", "logs", "--grep", "x")
	if !strings.Contains(errOut, "node joe has dropped lines that came faster") {
		t.Error(errOut)
	}
}
