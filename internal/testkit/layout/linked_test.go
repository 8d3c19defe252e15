package layout

import (
	"bytes"
	"os"
	"testing"

	"github.com/botnode/botnode/internal/testkit/testproc"
)

// TestBotsDontLinkTheDemo: only the stock binary has the commands demo and new.
func TestBotsDontLinkTheDemo(t *testing.T) {
	for pkg, want := range map[string]bool{"cmd/botnode": true, "examples/poster": false} {
		path, err := testproc.Build(t.Context(), ".", module+"/"+pkg, t.TempDir())
		if err != nil {
			t.Fatal(err)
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
