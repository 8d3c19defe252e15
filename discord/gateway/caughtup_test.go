package gateway

import (
	"slices"
	"testing"
	"time"
)

func TestOnlyItsOwnAnswerEndsACatchUp(t *testing.T) {
	t.Parallel()
	type step struct {
		second time.Duration
		kind   InputKind
	}
	for name, steps := range map[string][]step{ // the last step alone reports it
		"nothing in flight":     {{1, InCatchUp}, {1, InAck}},
		"behind two heartbeats": {{1, InBeatRequest}, {2, InTick}, {9, InAck}, {9, InCatchUp}, {9, InAck}, {9, InAck}},
		"an answer is missing":  {{1, InBeatRequest}, {2, InTick}, {2, InAck}, {9, InCatchUp}, {42, InTick}, {42, InAck}, {42, InAck}},
	} {
		m := NewMachine(Config{HelloTimeout: time.Hour, Jitter: 0.05})
		m.Step(Moment{}, Input{Kind: InHello, Interval: 40 * time.Second})
		for i, s := range steps {
			out := m.Step(Moment{Now: s.second * time.Second}, Input{Kind: s.kind})
			if got := slices.ContainsFunc(out, func(o Output) bool { return o.Do == DoCaughtUp }); got != (i == len(steps)-1) {
				t.Errorf("%s, step %d: caught up is %v", name, i, got)
			}
		}
	}
}

// TestCatchUpAfterMergedHeartbeats: two heartbeats that are due before the writer runs go out as one, and get one answer.
func TestCatchUpAfterMergedHeartbeats(t *testing.T) {
	c := &Conn{machine: NewMachine(Config{HelloTimeout: time.Hour, Jitter: 0.5})}
	c.machine.Step(Moment{}, Input{Kind: InHello, Interval: 40 * time.Second})
	step := func(kind InputKind) { c.queueOutputs(c.machine.Step(Moment{Now: time.Second}, Input{Kind: kind})) }
	step(InBeatRequest)
	step(InBeatRequest)
	c.urgent = urgent{} // the writer has sent it
	step(InAck)
	if step(InCatchUp); !c.urgent.beat {
		t.Error("the catch-up waits for a second answer")
	}
}
