package inspect

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/terminal"
)

// TestStatusShowsMixedVersions of the program, while it is replaced node by node.
func TestStatusShowsMixedVersions(t *testing.T) {
	st := api.Status{Nodes: []api.Node{{ID: "joe", Version: "v1.2.3"}, {ID: "mike", Version: "v1.2.3"}, {ID: "robert", LastContactMS: -1}}}
	if text := nodeTable(terminal.Style{}, &st).String(); strings.Contains(text, "version") {
		t.Errorf("a node whose version isn't known:\n%s", text)
	}
	st.Nodes[2].Version = "v1.2.4"
	if text := nodeTable(terminal.Style{}, &st).String(); !strings.Contains(text, "v1.2.3") || !strings.Contains(text, "v1.2.4") {
		t.Errorf("two versions:\n%s", text)
	}
	st.Nodes[2].Version = "v1.2.3"
	if text := nodeTable(terminal.Style{}, &st).String(); strings.Contains(text, "version") {
		t.Errorf("one version:\n%s", text)
	}
}

func TestProblemsHaveTheNameAtDiscord(t *testing.T) {
	st := &api.Status{Bots: []api.Bot{{Name: input.DefaultBot, UserName: "Ca$h"}, {Name: "default-2", UserName: "Two"}}}
	for message, want := range map[string]terminal.Painted{
		"the worker of bot default has crashed": "the worker of bot Ca$h has crashed",
		"bot default's worker; bot default":     "bot Ca$h's worker; bot Ca$h",
		"bot default-2 has 1 dead letter":       "bot default-2 has 1 dead letter",
	} {
		if got := withBotName(message, st); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
