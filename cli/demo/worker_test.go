//go:build unix

package demo

import (
	"errors"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/testkit/testproc"
)

// TestWorkerDemo runs the whole of it, with a discord.js that NODE_PATH names.
func TestWorkerDemo(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: a build, and three processes with discord.js for a minute; `make test-workers` runs it")
	}
	if installedModules(t.Context()) == "" {
		t.Skip("it needs Node.js, and discord.js 14 in NODE_PATH: `make test-workers` installs that and runs it")
	}
	binary, err := testproc.Build(t.Context(), "../..", "./cmd/botnode", t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	var out strings.Builder
	if err := Run(t.Context(), Options{Executable: binary, Stdout: &out, Worker: true}); err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	if n := strings.Count(out.String(), "a new bot.js process is active"); n != 3 {
		t.Errorf("%d new copies:\n%s", n, &out)
	}
	if !regexp.MustCompile(`answered once +[1-9].*\n +lost +0\n +duplicated +0`).MatchString(out.String()) {
		t.Errorf("the ledger:\n%s", &out)
	}
	story := `(?s)runs /report.*kill -9.*is told: "The bot restarted.*"Page 1".*worker restart.*waits.*"Page 2".*is active`
	if !regexp.MustCompile(story).MatchString(out.String()) {
		t.Errorf("want a notice after a kill, and a deploy that waits for a menu:\n%s", &out)
	}
	if left, _ := os.ReadDir(tmp); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

func TestWorkerDemoWithoutNodeJS(t *testing.T) {
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	t.Setenv("PATH", tmp)
	if err := Run(t.Context(), Options{Stdout: io.Discard, Worker: true}); !errors.Is(err, errNoNodeJS) {
		t.Errorf("got %v", err)
	}
	if left, _ := os.ReadDir(tmp); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}
