//go:build unix

package process

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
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

	check := func(o *worker.Options) status.CommandCheck {
		found, _ := p.checkCommand(t.Context(), o, &commandInputs{isAlone: true}, &runtimeReader{})
		return found
	}
	awaitsDeploy := *o.Worker
	awaitsDeploy.Settings.NeedsRelease = true
	if got := check(&awaitsDeploy); got != (status.CommandCheck{}) {
		t.Errorf("before the first deploy: %+v", got)
	}
	write(runtime, "")
	if got := check(o.Worker); got != (status.CommandCheck{NoCode: true}) {
		t.Errorf("with the runtime: %+v", got)
	}
	write(filepath.Join(home, "bot.js"), "")
	if got := check(o.Worker); got != (status.CommandCheck{}) {
		t.Errorf("with the code too: %+v", got)
	}
}

func TestVersionsAreReadAgainOnlyAfterAChange(t *testing.T) {
	bin := t.TempDir()
	install := func(name, version string) {
		syscall.ForkLock.RLock() // a child that inherits the open file would keep it from being run
		defer syscall.ForkLock.RUnlock()
		script := "#!/bin/sh\nprintf x >>runs; echo " + version
		if err := os.WriteFile(filepath.Join(bin, name), []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	install("node", "v22.1.0")
	install("npm", "10.9.2")
	install("python3", "Python 3.12.1")
	manifest := &fileset.File{Path: "package.json", Contents: fileset.Of([]byte(`{"dependencies": {"a": "1"}}`))}
	release := &fsm.Release{ID: 1, Set: fileset.Set{}.With(fileset.Changes{manifest.Path: manifest})}
	o := &worker.Options{Command: []string{"python3", "bot.py"}}
	at := &worker.Place{Dir: t.TempDir(), Bin: []string{bin}}
	var reader runtimeReader
	expect := func(manager, runs string) {
		t.Helper()
		want := status.Runtimes{Node: "node 22", Python: "python 3.12", PackageManager: manager}
		got := reader.versions(t.Context(), o, at, release)
		if ran, _ := os.ReadFile(filepath.Join(at.Dir, "runs")); got != want || string(ran) != runs {
			t.Errorf("%+v after the runs %q, want %+v after %q", got, ran, want, runs)
		}
	}
	expect("npm 10", "xxx")
	expect("npm 10", "xxx")
	install("npm", "12.10.0")
	expect("npm 12", "xxxxxx")
}
