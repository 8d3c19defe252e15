package testproc

import (
	"os/exec"
	"testing"
)

// DiscordPy returns a Python that has discord.py 2, and skips the test if there is none.
func DiscordPy(t testing.TB) string {
	t.Helper()
	for _, python := range []string{"python3", "/usr/bin/python3"} {
		if exec.CommandContext(t.Context(), python, "-c", "import discord.app_commands").Run() == nil {
			return python
		}
	}
	t.Skip("no Python here has discord.py (Debian: python3-discord)")
	return ""
}
