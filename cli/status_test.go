package cli

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
)

// TestStatusShowsMixedVersions of the program, while it is replaced node by node.
func TestStatusShowsMixedVersions(t *testing.T) {
	st := api.Status{Nodes: []api.Node{{ID: "joe", Version: "v1.2.3"}, {ID: "mike", Version: "v1.2.3"}, {ID: "robert", LastContactMS: -1}}}
	if text := nodeTable(style{}, &st).String(); strings.Contains(text, "version") {
		t.Errorf("a node whose version isn't known:\n%s", text)
	}
	st.Nodes[2].Version = "v1.2.4"
	if text := nodeTable(style{}, &st).String(); !strings.Contains(text, "v1.2.3") || !strings.Contains(text, "v1.2.4") {
		t.Errorf("two versions:\n%s", text)
	}
	st.Nodes[2].Version = "v1.2.3"
	if text := nodeTable(style{}, &st).String(); strings.Contains(text, "version") {
		t.Errorf("one version:\n%s", text)
	}
}
