package proctable

import (
	"os"
	"os/exec"
	"testing"
)

func TestSieveReadsOnlyWhatIsNewOrWatched(t *testing.T) {
	var sieve Sieve
	for _, p := range sieve.Read() {
		if p.PID != os.Getpid() {
			sieve.Ignore(p)
		}
	}
	child := exec.Command("true")
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = child.Wait() }()
	for range 2 {
		table := sieve.Read()
		for pid, want := range map[int]bool{os.Getpid(): true, child.Process.Pid: true, os.Getppid(): false} {
			if _, got := table[pid]; got != want {
				t.Errorf("process %d is in the table: %t, want %t", pid, got, want)
			}
		}
	}
}
