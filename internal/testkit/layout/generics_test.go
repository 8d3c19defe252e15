package layout

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// TestTreesAreCompiledOnce holds what fsm's tree and membership's gossip are interfaces for: a program that imports
// them doesn't compile their B-trees again.
func TestTreesAreCompiledOnce(t *testing.T) {
	for pkg, want := range map[string]bool{"fsm": true, "cmd/botnode": false} {
		path, err := exec.CommandContext(t.Context(), "go", "list", "-export", "-f", "{{.Export}}", module+"/"+pkg).Output()
		if err != nil {
			t.Fatalf("go list %s: %v", pkg, err)
		}
		object, err := os.ReadFile(strings.TrimSpace(string(path)))
		if err != nil {
			t.Fatal(err)
		}
		if has := bytes.Contains(object, []byte("/btree.(*")); has != want {
			t.Errorf("%s has methods of a B-tree: %v, want %v; no field and no inlined function may name such a type", pkg, has, want)
		}
	}
}
