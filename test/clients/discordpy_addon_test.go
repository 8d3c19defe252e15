//go:build clients

package clients

import (
	"io/fs"
	"os"
	"os/exec"
	"testing"

	"github.com/botnode/botnode/internal/testkit/testproc"
)

// TestDiscordPyAddon runs the tests of the add-on for discord.py, which have a fake node of their own.
func TestDiscordPyAddon(t *testing.T) {
	t.Parallel()
	python := testproc.DiscordPy(t)
	const folder = "discordpy/addon"
	files, err := fs.Glob(os.DirFS(folder), "test*.py")
	if err != nil || len(files) == 0 {
		t.Fatalf("no tests were found: %v", err)
	}
	for _, file := range files {
		t.Run(file, func(t *testing.T) {
			t.Parallel()
			cmd := exec.CommandContext(t.Context(), python, "-m", "unittest", "discover", "-bs", folder, "-p", file)
			cmd.Env = append(os.Environ(), "PYTHONDONTWRITEBYTECODE=") // or each bot compiles the add-on again
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
		})
	}
}
