package model

import "testing"

// mutantSeeds bounds the histories in which a missing guard must show.
const mutantSeeds = 3000

// TestHistories makes the histories in which test/guards takes guards out of the rules.
func TestHistories(t *testing.T) {
	for name, seeds := range map[string]int{"usual": 400, "late open": 10} {
		t.Run(name, func(t *testing.T) {
			if v, _ := search(1, seeds, scenarios()[name]); v != nil { // no scenario is usual
				t.Error(v)
			}
		})
	}
}

// TestUnreachableOwners has leaders take shards as early as they may: none is taken from a node that is still fresh.
func TestUnreachableOwners(t *testing.T) {
	if v, _ := search(1, max(*seeds, 100), Options{Tune: func(k *Knobs) { k.Links = true }}); v != nil {
		t.Error(v)
	}
}

// TestGuardsOfNodes takes guards out of what the model does itself, as package shard and
// the proxy do.
func TestGuardsOfNodes(t *testing.T) {
	for name, out := range map[string]func(*Knobs){
		"freshness":        func(k *Knobs) { k.Stale = true },
		"acked":            func(k *Knobs) { k.Again = true },
		"client floor":     func(k *Knobs) { k.NoFloor = true },
		"client confirmed": func(k *Knobs) { k.Unconfirmed = true },
	} {
		t.Run(name, func(t *testing.T) { expectViolation(t, Options{Tune: out}) })
	}
}

// TestLeaderProposalsStayInTheirTerm lets the proposals of a leader's rules
// reach its successor, as ordinary proposals may: the successor has heard of
// nodes that the other one took for silent.
func TestLeaderProposalsStayInTheirTerm(t *testing.T) {
	expectViolation(t, Options{Tune: func(k *Knobs) { k.Forward = true }})
}

// TestFreshnessNeedsTheIndex lets a node be fresh before it has applied what
// was committed when its question was answered: back from a cut, it acts on
// what it knew before.
func TestFreshnessNeedsTheIndex(t *testing.T) {
	expectViolation(t, Options{Tune: func(k *Knobs) { k.NoIndex = true }})
}

// TestClientsBeginAfterTheOpen lets a client's session begin from the state before
// it was opened: what no session wants isn't in the journal.
func TestClientsBeginAfterTheOpen(t *testing.T) {
	expectViolation(t, Options{Tune: func(k *Knobs) { k.EarlyView, k.Clients = true, 2 }})
}

// TestRenewIsPartOfTheRestore makes the new generation by a command after a
// restore: what was proposed before meets a state that has rewound.
func TestRenewIsPartOfTheRestore(t *testing.T) {
	expectViolation(t, Options{Tune: func(k *Knobs) { k.LateRenew, k.Restore = true, true }})
}

func expectViolation(t *testing.T, o Options) {
	t.Helper()
	for seed := uint64(1); seed <= mutantSeeds; seed++ {
		o.Seed = seed
		if v, _ := Run(o); v != nil {
			t.Logf("found after %d seeds: %v", seed, v)
			return
		}
	}
	t.Errorf("not found in %d seeds", mutantSeeds)
}
