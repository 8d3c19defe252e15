package replica

import (
	"testing"

	"github.com/botnode/botnode/fsm"
)

func TestNothingIsReleasedBeforeTheFirstEntry(t *testing.T) {
	l := &fakeLog{m: fsm.NewMachine(), leader: "joe"}
	r := New(Options{Machine: l.m, Log: l, ClusterID: func() string { return "c" }, Fresh: func() bool { return true }})
	if r.Released() {
		t.Error("an empty state is released")
	}
	for _, step := range []struct {
		cmd      fsm.Command
		released bool
	}{
		{&fsm.Init{ClusterID: "c"}, true},
		{&fsm.Rules{N: fsm.KnownRules}, true},
		{&fsm.HoldBots{Why: "a trial"}, false},
	} {
		if _, err := r.Command(t.Context(), step.cmd); err != nil || r.Released() != step.released {
			t.Errorf("after %T: released is %t, error %v", step.cmd, r.Released(), err)
		}
	}
}
