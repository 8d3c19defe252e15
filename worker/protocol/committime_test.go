package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
)

func TestCommitTimer(t *testing.T) {
	var timer commitTimer
	want := func(now, took time.Duration) {
		t.Helper()
		timer.noteEnd(now)
		if got := timer.estimate(now); got != took {
			t.Errorf("at %v: got %v, want %v", now, got, took)
		}
	}
	first, second := &Call{}, &Call{}
	timer.start(time.Second, []Action{Measure{}, Propose{Call: first}})
	timer.start(2*time.Second, []Action{Propose{Call: second}})
	want(3*time.Second, 2*time.Second)
	first.End(fsm.Result{}, true)
	want(4*time.Second, 3*time.Second)
	want(8*time.Second, 3*time.Second)
	want(4*time.Second+commitTimeLasts, 0)
}
