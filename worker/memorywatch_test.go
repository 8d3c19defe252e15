//go:build unix

package worker

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/procfs"

	"github.com/botnode/botnode/internal/diagnostics/errpattern"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/worker/link"
)

func TestWhatAnEndIsBlamedOn(t *testing.T) {
	const (
		survived = `echo "Error: survived" >&2; `
		heap     = ` Allocation failed - JavaScript heap out of memory" >&2; echo "10: 0x195e476  [node]" >&2; `
		reached  = `echo "FATAL ERROR: Reached heap limit` + heap
		gaveUp   = `echo "FATAL ERROR: Ineffective mark-compacts near heap limit` + heap
	)
	for name, c := range map[string]struct{ script, want string }{
		"the heap's limit":        {survived + reached + "kill -ABRT $$", errpattern.HeapFull},
		"the same below npm":      {survived + gaveUp + "exit 134", errpattern.HeapFull},
		"a helper's heap":         {reached + "exit 0", "exit status 0: "},
		"an abort":                {`echo "Assertion failed" >&2; kill -ABRT $$`, "signal: aborted: Assertion failed"},
		"a fault":                 {survived + "kill -SEGV $$", "signal: segmentation fault"},
		"a signal below npm":      {survived + "exit 139", "exit status 139"},
		"a kill by hand":          {survived + "kill -KILL $$", "signal: killed"},
		"the same below a script": {survived + "exit 137", "exit status 137: killed"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newBed(t, "ulimit -c 0; "+c.script).started().expect(link.OpEnded)
			if !strings.HasPrefix(m.Why, c.want) || strings.Contains(m.Why+m.Stack, "survived") {
				t.Errorf("%+v, want %q", m, c.want)
			}
		})
	}
}

func TestAnOldErrorIsNoCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var o output
		o.keepIfCause("Error: survived")
		time.Sleep(causeTime + time.Millisecond)
		if got := o.lastErrors(); got != "" {
			t.Errorf("the cause is %q", got)
		}
	})
}

func TestTheSupervisorExplainsTheEndOfOneChild(t *testing.T) {
	b := newBed(t, `echo "FATAL ERROR: x JavaScript heap out of memory" >&2; sleep 300`)
	l := b.started()
	b.line()
	for _, want := range []string{errpattern.HeapFull, ""} {
		l.send(link.Message{Op: link.OpExplain, Copy: 1, Child: 7})
		if m := l.expect(link.OpExplain); m.Why != want || m.Child != 7 {
			t.Errorf("%+v, want %q", m, want)
		}
	}
}

func TestOnlyARecentKillOfTheKernelIsEvidence(t *testing.T) {
	for name, c := range map[string]struct {
		groups []procfs.Cgroup
		file   string
	}{
		"v2": {[]procfs.Cgroup{{Path: "/system.slice/botnode.service"}}, "system.slice/botnode.service/memory.events"},
		"v1": {
			[]procfs.Cgroup{{Path: "/"}, {Controllers: []string{"memory"}, Path: "/a:b"}, {Controllers: []string{"cpu"}}},
			"memory/a:b/memory.oom_control",
		},

		"v1 in a container": {
			[]procfs.Cgroup{{Controllers: []string{"cpu", "memory"}, Path: "/docker/1f"}, {Path: "/"}},
			"memory/memory.oom_control",
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			root := t.TempDir()
			write := func(file, text string) {
				file = filepath.Join(root, file)
				_ = os.MkdirAll(filepath.Dir(file), 0o700) // or the write fails
				if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			count := func(n int) { write(c.file, fmt.Sprintln("oom_kill_disable 0\noom_kill", n)) }
			count(3)
			w := newMemoryWatch(oomKillsFile(c.groups, root))
			go w.run(t.Context().Done())
			wants := func(when string, mayBeKilled bool, want string) {
				if got := w.explain(mayBeKilled); got != want {
					t.Errorf("%s, %s: %q", name, when, got)
				}
			}
			wants("before the start", true, "")
			count(4)
			wants("an exit", false, "")
			wants("a kill", true, errpattern.KilledForMemory)
			wants("a second kill", true, "")
			count(5)
			time.Sleep(time.Minute)
			wants("a minute later", true, "")
		})
	}
}

// The test runs itself again, in a control group with little memory that it makes below its own.
func TestTheKernelsKillIsCalledOutOfMemory(t *testing.T) {
	const inGroup = "TEST_IN_SMALL_GROUP"
	if os.Getenv(inGroup) != "" {
		const fill = "dd if=/dev/zero of=/dev/null bs=200M count=1"
		for _, script := range []string{"exec " + fill, fill + "; exit $?"} {
			o := Options{Output: func(Line) {}}
			o.fill()
			p := (&Supervisor{o: o, log: o.Logger}).newProcess()
			var err error
			if p.program, err = launchCommand(exec.Command("sh", "-c", script), &o, &Place{}, ""); err != nil {
				t.Fatal(err)
			}
			if why := p.wait(); p.lackOfMemory != errpattern.KilledForMemory {
				t.Errorf("%s: %s", script, why)
			}
		}
		return
	}
	counter := ownOOMKillsFile()
	if testing.Short() || filepath.Base(counter) != "memory.oom_control" {
		t.Skip("it needs the long form, and cgroup v1: in v2 a group with processes can't limit groups below it")
	}
	group := filepath.Join(filepath.Dir(counter), fmt.Sprint("botnode-test-", os.Getpid()))
	if err := os.Mkdir(group, 0o700); err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { wait.For(t, "the group is removed", func() error { return os.Remove(group) }) })
	const script = `echo 96M >$0/memory.limit_in_bytes && echo 0 >$0/memory.swappiness && echo $$ >$0/cgroup.procs &&
		exec "$@"`
	cmd := exec.CommandContext(t.Context(), "sh", "-c", script, group, os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), inGroup+"=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}
