//go:build unix

package process

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/link"
)

// TestAMissingRuntimeIsAProblem starts no worker, since the node never reaches a Discord.
func TestAMissingRuntimeIsAProblem(t *testing.T) {
	home := t.TempDir()
	runtime := filepath.Join(t.TempDir(), "node")
	launcher := filepath.Join(t.TempDir(), "npm")
	write := func(path, text string) {
		if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	write(launcher, "#!"+runtime+"\n")
	o := options(t)
	o.Node.Bootstrap = true
	o.Worker = &worker.Options{
		Command: []string{launcher, "bot.js"}, Dir: home, Settings: link.Settings{Bot: "default"},
	}
	p, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Kill() }()
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "the status names the runtime", func() error {
		st, err := p.Node().Status(t.Context())
		for _, problem := range st.Problems {
			if problem.Code == "node_cannot_run_bot" && strings.Contains(problem.Message, runtime) {
				return nil
			}
		}
		return wait.That(false, "%v, %+v", err, st.Problems)
	})

	awaitsDeploy := *o.Worker
	awaitsDeploy.Settings.NeedsRelease = true
	if got := p.checkCommand(&awaitsDeploy); got != (status.CommandCheck{}) {
		t.Errorf("before the first deploy: %+v", got)
	}
	write(runtime, "")
	if got := p.checkCommand(o.Worker); got != (status.CommandCheck{NoCode: true}) {
		t.Errorf("with the runtime: %+v", got)
	}
	write(filepath.Join(home, "bot.js"), "")
	if got := p.checkCommand(o.Worker); got != (status.CommandCheck{}) {
		t.Errorf("with the code too: %+v", got)
	}
}
