//go:build linux

package manual

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/testkit/testcluster"
)

// TestQuickStart installs the programs by README's line, and pastes its lines for three nodes into a shell, unchanged.
// The shell has a network of its own, and no variable of botnode.
func TestQuickStart(t *testing.T) {
	t.Parallel()
	host := testcluster.InNamespaces(t, 1).Net.Host(0)
	readme, err := os.ReadFile("../../README.md")
	must(t, err)
	_, section, _ := strings.Cut(string(readme), "\n## Quick start\n")
	_, script, _ := strings.Cut(section, "```sh\n")
	script, _, _ = strings.Cut(script, "```")

	home := t.TempDir()
	bin := filepath.Join(home, "bin")
	install := exec.CommandContext(t.Context(), "/bin/sh", "-c", blocks(section)[0][0])
	install.Dir = "../.."
	install.Env = append(os.Environ(), "GOBIN="+bin)
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", install, err, out)
	}

	m := &machine{
		t: t, host: host, home: home,
		env: []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "HOME=" + home, "TMPDIR=" + home},
	}
	const stopAtFailure = "set -e; trap 'jobs -p >~/jobs; kill $(cat ~/jobs) 2>/dev/null || true' EXIT\n"
	out := m.must(stopAtFailure + script + "wait") // wait hangs if the lines leave a process behind
	t.Log(out)
	want := regexp.MustCompile(`(?s)leadership moved.*"content": ?"pong".*leader +n[23]\b`)
	if !want.MatchString(out) {
		t.Error("want that n1 leads, then a pong, and a status with another leader")
	}
}
