package fsm

import "testing"

// An event that has run under older rules may run again, and then has to find the answers to its requests.
func TestEventFromBeforeAnUpgradeKeepsItsNames(t *testing.T) {
	b := setup(t)
	b.must(&Rules{N: rulesStepNames - 1}, events(1, 1, message(2, 5)))
	b.must(&Rules{N: OldestRules}, events(1, 2, message(3, 6)))
	for pos, want := range map[uint64]bool{1: false, 2: true} {
		if got := b.state.NamesBySteps(testBot, pos); got != want {
			t.Errorf("the requests of event %d are named by steps: %t, want %t", pos, got, want)
		}
	}
}
