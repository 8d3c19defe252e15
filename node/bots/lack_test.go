package bots

import (
	"testing"
	"time"
)

func TestLackNeedsAWitnessInEachRound(t *testing.T) {
	var l lack
	for round := range 10 * roundsToLack {
		l.failed(time.Now(), round%roundsToLack != 0)
	}
	if l.isLacking {
		t.Error("the node lacks Discord, though the others keep failing too")
	}
}

func TestProbationGrowsWithRelapses(t *testing.T) {
	var l lack
	now := time.Now()
	probation := func(isNeeded bool) time.Duration {
		for range roundsToLack {
			l.failed(now, true)
		}
		begun := now
		for l.succeeded(now, isNeeded); l.isLacking; l.succeeded(now, isNeeded) {
			now = now.Add(time.Second)
		}
		return now.Sub(begun)
	}
	for _, minutes := range []float64{0.5, 2, 8, 32, 32} {
		if got := probation(false); got.Minutes() != minutes {
			t.Errorf("a probation of %v, want %v min", got, minutes)
		}
	}
	if got := probation(true); got != 0 {
		t.Errorf("a node that is needed waits for %v", got)
	}
	now = now.Add(forgiveAfter)
	if got := probation(false); got != firstProbation {
		t.Errorf("a probation of %v after a good hour", got)
	}
}
