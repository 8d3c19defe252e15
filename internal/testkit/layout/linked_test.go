package layout

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestBotsDontLinkTheDemo: only the stock binary has the commands demo and new.
func TestBotsDontLinkTheDemo(t *testing.T) {
	if testing.Short() {
		t.Skip("it links two programs")
	}
	for pkg, want := range map[string]bool{"cmd/botnode": true, "examples/poster": false} {
		path := filepath.Join(t.TempDir(), "program")
		build := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-w", "-o", path, module+"/"+pkg)
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		program, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, symbol := range []string{"/cli/demo.Command", "/cli/scaffold.Command"} {
			if has := bytes.Contains(program, []byte(module+symbol)); has != want {
				t.Errorf("%s links %s: %v, want %v", pkg, symbol, has, want)
			}
		}
	}
}
