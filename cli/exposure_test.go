//go:build unix

package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/testkit/simtest"
)

func TestGitSeesOnlyTheUsersFiles(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("it needs git")
	}
	for _, data := range []string{"botnode-data", "."} {
		dir := simtest.Dir(t)
		must(t, os.WriteFile(filepath.Join(dir, "bot.js"), nil, 0o600))
		startNode(t, withToken, simulated(t), "joe", "--bootstrap", "--data-dir", filepath.Join(dir, data)).terminate()
		git := exec.Command("sh", "-c", "git init -q && git add -A && git ls-files")
		git.Dir = dir
		git.Env = []string{"PATH=" + os.Getenv("PATH")}
		if staged, err := git.Output(); string(staged) != "bot.js\n" {
			t.Errorf("%s: %q, %v", data, staged, err)
		}
	}
}

func TestAReadableKeyFileDrawsAWarning(t *testing.T) {
	for mode, want := range map[os.FileMode]int{0o640: 0, 0o644: 1} {
		file := write(t, secret)
		must(t, os.Chmod(file, mode))
		joe := startNode(t, nil, simulated(t), "joe", "--token-file", file)
		joe.terminate()
		if strings.Count(joe.log.String(), "key_file_readable") != want {
			t.Errorf("%v: %s", mode, joe.log)
		}
	}
}
