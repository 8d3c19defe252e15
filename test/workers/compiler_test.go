//go:build workers && linux

package workers

import (
	"os"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
)

// slowCompiler returns how long compiles.js and compiles.py are kept at work, and flags with a shorter start timeout.
func slowCompiler() (work time.Duration, flags []string) {
	if testing.Short() {
		return 4 * time.Second, []string{"--worker-start-timeout", "2s"}
	}
	return 68 * time.Second, nil
}

// There is no release to go back to, and no other node would compile faster.
func TestBotThatCompilesForLongStarts(t *testing.T) {
	t.Parallel()
	useRateLimits(t)
	inEachLibrary(t, func(t *testing.T, command []string) {
		command = withProgram(command, "compiles")
		_, flags := slowCompiler()
		under := func(name string, start func(*botRun)) subtest {
			return subtest{name, func(t *testing.T) { compileForLong(t, start) }}
		}
		together(t,
			under("plain", func(x *botRun) { x.startPlain(command) }),
			under("one-node", func(x *botRun) { x.startNodes(setup{command: command, flags: flags, oneNode: true}) }),
			under("three-nodes", func(x *botRun) { x.startNodes(setup{command: command, flags: flags}) }),
		)
	})
}

func compileForLong(t *testing.T, start func(*botRun)) {
	x := &botRun{site: newSite(t, 1)}
	x.Env = append(x.Env, "KIND=compiles")
	uncompiled := x.File("uncompiled", "")
	start(x)
	x.await("compiles", 1)

	// The time counts from now, when all nodes have joined, so that others could have taken over at the timeout.
	work, _ := slowCompiler()
	began := time.Now()
	each(beat, func(int) bool {
		x.wantState(api.WorkerStarting)
		return time.Since(began) < work
	})
	x.Must(os.Remove(uncompiled))
	x.await("ready", 1)
	x.ping("first")
	x.wantState(api.WorkerActive)
	if processes := len(x.records("compiles")); processes != 1 {
		t.Errorf("the bot has needed %d processes", processes)
	}
}

// wantState ends the test unless the status has a state, and counts no crash.
func (x *botRun) wantState(state string) {
	x.T.Helper()
	if x.node == nil {
		return
	}
	w, err := x.node.worker()
	x.Must(err)
	if w.State != state || w.Crashes > 0 {
		x.T.Fatalf("the worker is %s, want %s; %d crashes: %s", w.State, state, w.Crashes, w.Why)
	}
}

// Users are waiting, and the previous release can serve them.
func TestReleaseThatCompilesForLongIsRolledBack(t *testing.T) {
	t.Parallel()
	inEachLibrary(t, func(t *testing.T, command []string) {
		if testing.Short() && command[0] != discordJS.runtime {
			t.Skip("long form: the node decides this, whatever the library")
		}
		t.Parallel()
		_, flags := slowCompiler()
		x := &botRun{site: newSite(t, 1)}
		x.startNodes(setup{
			command: withProgram(command, "compiles"), flags: append(flags, acceptDeploys),
			env: []string{"KIND=compiles"}, oneNode: true, homes: true,
		})
		p := &project{dir: t.TempDir(), cluster: x.node}
		p.createTokens()
		p.include("compiles.js", "compiles.py", "starts.js", "starts.py")
		p.deploy("compiled")
		x.ping("first")

		p.write("uncompiled", "")
		p.fails("uncompiled", exitStart, "worker_start_timeout")
		p.awaitWorker("the first release serves", func(w api.Worker) bool {
			return w.RolledBack != nil && w.Release.Number == 1
		})
		x.await("ready", 2)
		x.ping("second")
	})
}
