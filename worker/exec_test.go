package worker

import (
	"context"
	"testing"
)

// resumeSpy is a program that only notes whether it was resumed.
type resumeSpy struct {
	Program
	wasResumed bool
}

func (*resumeSpy) Pause()    {}
func (s *resumeSpy) Resume() { s.wasResumed = true }

func pausedProcess() (*process, *resumeSpy) {
	spy := &resumeSpy{}
	p := new(Supervisor).newProcess()
	p.program = spy
	p.setRunning(true)
	p.Pause()
	return p, spy
}

// A node that is back in contact has a replaced copy killed, and sends a fresh beat right after that.
func TestProcessThatIsToBeKilledIsNotResumed(t *testing.T) {
	p, spy := pausedProcess()
	p.kill()
	p.Resume()
	if spy.wasResumed {
		t.Error("it was resumed")
	}
}

func TestKeeperResumesOnlyAnExecThatMayRun(t *testing.T) {
	for name, tc := range map[string]struct{ pauses, aborts bool }{
		"in contact": {}, "out of contact": {pauses: true}, "given up": {aborts: true},
	} {
		p, spy := pausedProcess()
		ctx, abort := context.WithCancel(t.Context())
		keptExec{p, ctx, func() {
			if tc.pauses {
				p.Pause()
			}
			if tc.aborts {
				abort()
			}
		}}.Resume()
		if spy.wasResumed == (tc.pauses || tc.aborts) {
			t.Errorf("%s: resumed: %t", name, spy.wasResumed)
		}
		abort()
	}
}
