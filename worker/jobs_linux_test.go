package worker

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/botnode/botnode/internal/testkit/wait"
)

// startExec starts a script as an exec's command.
func startExec(t *testing.T, script string, stdin *os.File) Program {
	t.Helper()
	cmd := exec.Command("sh", "-c", script)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")} // with a variable that matches lostInShell, there is no leader
	cmd.Dir = t.TempDir()
	if stdin != nil {
		cmd.Stdin = stdin
	}
	o := &Options{Output: func(Line) {}, Hide: func(text string) string { return text }}
	p, err := launchCommand(cmd, o, &Place{IsExec: true}, copyKey)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func runExec(t *testing.T, script string, stdin *os.File) Exit {
	t.Helper()
	p := startExec(t, script, stdin)
	<-p.Exited()
	exit, err := p.Kill(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return exit
}

// scriptsWithJobs have the number of processes that each leaves. All exit with 7.
var scriptsWithJobs = map[string]int{
	"exit 7": 0, "sleep 300 & exit 7": 1, "nohup sleep 300 & exit 7": 1, "setsid sleep 300 & sleep 300 & exit 7": 2,
	"mkfifo pipe; cat pipe & exec 5>pipe; exit 7": 0, // a helper that ends with its parent
}

func TestJobsOfAnExecAreCounted(t *testing.T) {
	t.Parallel()
	for script, want := range scriptsWithJobs {
		if exit := runExec(t, script, nil); exit.Jobs != want || exit.Code != 7 {
			t.Errorf("%s: %+v", script, exit)
		}
	}
}

func newTerminal(t *testing.T) (ours, theirs *os.File) {
	t.Helper()
	open := func(path string) *os.File {
		f, err := os.OpenFile(path, os.O_RDWR|unix.O_NOCTTY, 0)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = f.Close() })
		return f
	}
	ours = open("/dev/ptmx")
	fd := int(ours.Fd())
	_ = unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0) // after a failure, open fails too
	number, _ := unix.IoctlGetUint32(fd, unix.TIOCGPTN)
	return ours, open(fmt.Sprint("/dev/pts/", number))
}

func TestJobsAreCountedBeforeTheTerminalEndsThem(t *testing.T) {
	t.Parallel()
	for script, want := range scriptsWithJobs {
		_, terminal := newTerminal(t)
		if exit := runExec(t, script, terminal); exit.Jobs != want || exit.Code != 7 {
			t.Errorf("%s: %+v", script, exit)
		}
	}
}

// A shell ignores SIGTERM, so the hang-up has to reach it past the terminal's leader.
func TestABusyShellEndsWhenItsTerminalHangsUp(t *testing.T) {
	t.Parallel()
	ours, theirs := newTerminal(t)
	p := startExec(t, "exec sh -i", theirs)
	_, _ = ours.WriteString("sleep 300\n")
	wait.Until(t, "the leader, the shell and its command run", func() bool { return p.Consumption().Processes == 3 })
	_ = ours.Close()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
	defer cancel()
	if err := p.Terminate(ctx); err != nil {
		t.Error(err)
	}
	if _, err := p.Kill(t.Context()); err != nil {
		t.Error(err)
	}
}

// An ignored signal is a property of the whole process, so the test above runs once more in a process of its own.
func TestABusyShellEndsUnderNohupToo(t *testing.T) {
	t.Parallel()
	const test = "TestABusyShellEndsWhenItsTerminalHangsUp"
	out, err := exec.CommandContext(t.Context(), "nohup", os.Args[0], "-test.v", "-test.run", test).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "--- PASS: "+test) {
		t.Errorf("%v:\n%s", err, out)
	}
}
