package alert

import (
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

func TestUsersTextStaysText(t *testing.T) {
	g := &fsm.ErrorGroup{Title: "Error", Text: "`\n# [a](b) @everyone\u202e" + strings.Repeat("é", 400)}
	message := errorsMessage(&api.Status{ClusterID: "c"}, "b", slices.Repeat(fsm.ErrorList{g}, 100), true)
	if len(message) > 2000 || !strings.Contains(message, ": `' # [a](b) @everyone é") || !strings.Contains(message, " more\n") {
		t.Errorf("%d bytes:\n%s", len(message), message)
	}
}
