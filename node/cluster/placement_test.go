package cluster

import (
	"slices"
	"testing"
	"time"
)

// TestAPlacementOfStrangersIsToldOnce, and not of nodes that join meanwhile.
func TestAPlacementOfStrangersIsToldOnce(t *testing.T) {
	since, start := make(map[misplaced]time.Time), time.Now()
	slip, late := misplaced{"b", "mikr"}, misplaced{"c", "robert"}
	for second := range 100 {
		have := []misplaced{slip}
		if second < 20 {
			have = append(have, late)
		}
		var want []misplaced
		if second == int(placementGrace/time.Second) {
			want = []misplaced{slip}
		}
		if got := misplacedSince(since, have, start.Add(time.Duration(second)*time.Second)); !slices.Equal(got, want) {
			t.Errorf("after %d s: %v, want %v", second, got, want)
		}
	}
}
