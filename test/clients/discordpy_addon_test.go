//go:build clients

package clients

import (
	"os/exec"
	"testing"
)

// TestDiscordPyAddon runs the tests of the add-on for discord.py, which have a fake node of their own.
func TestDiscordPyAddon(t *testing.T) {
	t.Parallel()
	out, err := exec.CommandContext(t.Context(), python(t), "discordpy/addon/test_addon.py").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
