package install

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// systemCalls expands names of system calls, and of systemd's groups of them.
func systemCalls(t *testing.T, names []string) (calls []string) {
	for _, name := range names {
		if !strings.HasPrefix(name, "@") {
			calls = append(calls, name)
			continue
		}
		out, err := exec.CommandContext(t.Context(), "systemd-analyze", "syscall-filter", name).Output()
		if err != nil {
			t.Fatal(err)
		}
		for _, line := range strings.Split(string(out), "\n")[1:] {
			if !strings.Contains(line, "#") {
				calls = append(calls, systemCalls(t, strings.Fields(line))...)
			}
		}
	}
	return calls
}

// deniedCalls returns the system calls that the unit and the drop-in for a worker forbid by name.
func deniedCalls(t *testing.T) []string {
	denied := map[string]bool{}
	for _, file := range []string{"botnode.service", "worker.conf"} {
		text, err := os.ReadFile(filepath.Join(root, "deploy/systemd", file))
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			if filter, isFilter := strings.CutPrefix(line, "SystemCallFilter="); isFilter {
				names, denies := strings.CutPrefix(filter, "~")
				for _, call := range systemCalls(t, strings.Fields(names)) {
					denied[call] = denies
				}
			}
		}
	}
	maps.DeleteFunc(denied, func(_ string, isDenied bool) bool { return !isDenied })
	return slices.Sorted(maps.Keys(denied))
}

// Bots draw pictures with puppeteer. strace fails the calls here, as systemd does on a server.
func TestChromiumRunsUnderTheUnitsFilter(t *testing.T) {
	if testing.Short() {
		t.Skip("long form")
	}
	for _, tool := range []string{"systemd-analyze", "strace", "chromium", "unshare"} {
		if _, err := exec.LookPath(tool); err != nil || os.Geteuid() != 0 {
			t.Skip("needs root and " + tool)
		}
	}
	dir := t.TempDir()
	picture := filepath.Join(dir, "page.png")
	calls := "?" + strings.Join(deniedCalls(t), ",?") // with the mark, a call that this processor lacks is no error
	out, err := exec.CommandContext(t.Context(), "unshare", "--net",
		"strace", "-f", "--seccomp-bpf", "-o", os.DevNull, "-e", "trace="+calls, "-e", "inject="+calls+":error=EPERM",
		"chromium", "--headless", "--no-sandbox", "--user-data-dir="+dir, "--screenshot="+picture, "data:text/html,hi",
	).CombinedOutput()
	if _, missing := os.Stat(picture); err != nil || missing != nil {
		t.Errorf("%v, %v:\n%s", err, missing, out)
	}
}
