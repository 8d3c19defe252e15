package proctable

import (
	"os/exec"
	"testing"

	"github.com/botnode/botnode/internal/testkit/wait"
)

// zombie returns a child that has ended with the exit code 7.
func zombie(t *testing.T) *exec.Cmd {
	cmd := exec.Command("sh", "-c", "exit 7")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "its end", func() error { return wait.That(Read()[cmd.Process.Pid].Ended, "it runs") })
	return cmd
}

func TestAChildThatNobodyWaitsForIsCollected(t *testing.T) {
	child := zombie(t).Process
	pid := child.Pid
	_ = child.Release()
	collect(collect(nil))
	if p, ok := Read()[pid]; ok {
		t.Errorf("%+v is left", p)
	}
}

func TestPackageExecKeepsItsExitCodes(t *testing.T) {
	cmd := zombie(t)
	seen := collect(nil)
	if cmd.Process.WithHandle(func(uintptr) {}) == nil { // the kernel has pidfds
		collect(seen)
	}
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != 7 {
		t.Error(err)
	}
}
