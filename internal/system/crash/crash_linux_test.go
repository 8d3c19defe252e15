package crash

import (
	"fmt"
	"os"
	"os/exec"
	"runtime/debug"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// crashes are ways in which the runtime ends a process.
var crashes = map[string]func(){
	"panic":       func() { panic("asked to") },
	"fatal error": func() { new(sync.Mutex).Unlock() },
	"stack overflow": func() {
		debug.SetMaxStack(1 << 20)
		var down func(int) int
		down = func(n int) int { return down(n+1) + 1 }
		down(0)
	},
}

// TestMain is also the process that crashes. It allows itself core files first, as a shell may have.
func TestMain(m *testing.M) {
	how, child := os.LookupEnv("CRASH")
	if !child {
		os.Exit(m.Run())
	}
	var limit syscall.Rlimit
	_ = syscall.Getrlimit(syscall.RLIMIT_CORE, &limit)
	limit.Cur = limit.Max
	_ = syscall.Setrlimit(syscall.RLIMIT_CORE, &limit)
	err := Abort()
	_ = syscall.Getrlimit(syscall.RLIMIT_CORE, &limit)
	filter, _ := os.ReadFile(coreFilter)
	fmt.Printf("error %v, core files %t, filter %s", err, limit.Cur != 0, filter)
	if crash := crashes[how]; crash != nil {
		go crash()
		select {}
	}
}

func child(t *testing.T, env ...string) (status syscall.WaitStatus, said string) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), self)
	cmd.Dir, cmd.Env = t.TempDir(), env
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return cmd.ProcessState.Sys().(syscall.WaitStatus), string(out)
}

func TestCrashIsASignalWithoutACoreFile(t *testing.T) {
	t.Parallel()
	for how := range crashes {
		status, said := child(t, "CRASH="+how)
		if status.Signal() != syscall.SIGABRT || !strings.Contains(said, "goroutine ") {
			t.Errorf("%s: exit code %d, signal %v: %.300s", how, status.ExitStatus(), status.Signal(), said)
		}
		if !strings.HasPrefix(said, "error <nil>, core files false") {
			t.Errorf("%s: %.100s", how, said)
		}
		if _, err := os.Stat(coreFilter); err == nil && !strings.Contains(said, "filter 00000000") {
			t.Errorf("%s: a dump would have memory: %.100s", how, said)
		}
	}
}

func TestOneStackOnRequest(t *testing.T) {
	t.Parallel()
	status, said := child(t, "CRASH=panic", "GOTRACEBACK=single")
	if stacks := strings.Count(said, "\ngoroutine "); status.ExitStatus() != 2 || stacks != 1 {
		t.Errorf("exit code %d after %d stacks, want 2 after one: %.300s", status.ExitStatus(), stacks, said)
	}
	if !strings.HasPrefix(said, "error <nil>, core files false") {
		t.Errorf("%.100s", said)
	}
}

func TestCoreFileOnRequest(t *testing.T) {
	t.Parallel()
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_CORE, &limit); err != nil || limit.Max == 0 {
		t.Skip("needs a hard limit for core files above 0: see ulimit -Hc")
	}
	if _, said := child(t, "CRASH=", "GOTRACEBACK=crash"); !strings.Contains(said, "core files true") {
		t.Error(said)
	}
}
