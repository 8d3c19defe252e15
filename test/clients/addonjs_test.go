//go:build clients

package clients

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// The add-on for discord.js has tests of its own, which run the real library against a fake node.
func TestDiscordjsAddon(t *testing.T) {
	t.Parallel()
	modules(t, "discordjs")
	files, err := filepath.Glob("discordjs/addon/*.test.js")
	if err != nil || len(files) == 0 {
		t.Fatalf("no tests were found: %v", err)
	}
	// By default, two cores would run one file at a time.
	cmd := exec.CommandContext(t.Context(), "node", append([]string{"--test", "--test-concurrency=2"}, files...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

func TestDiscordjsAddonWithUndici8(t *testing.T) {
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), "node", "--test", "discordjs/addon/requests.test.js")
	cmd.Env = append(os.Environ(), "ADDON_MODULES="+modules(t, "undici8"))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
