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

func TestSecret(t *testing.T) {
	for address, want := range map[string]string{
		"https://discord.com/api/webhooks/1/sesame?thread_id=2": "sesame",
		"http://discord.com/api/webhooks/1/sesame":              "",
		"https://discord.com/channels/1/sesame":                 "",
		"%sesame":                                               "",
	} {
		if got, err := Secret(address); got != want || want == "" && strings.Contains(err.Error(), "sesame") {
			t.Errorf("%s: %q, %v", address, got, err)
		}
	}
}
