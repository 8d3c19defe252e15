//go:build clients

package clients

import (
	"os/exec"
	"testing"

	"github.com/botnode/botnode/internal/testkit/testproc"
)

// TestDiscordPyAddon runs the tests of the add-on for discord.py, which have a fake node of their own.
func TestDiscordPyAddon(t *testing.T) {
	t.Parallel()
	python := testproc.DiscordPy(t)
	cmd := exec.CommandContext(t.Context(), python, "-m", "unittest", "discover", "-bs", "discordpy/addon")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
