package rest

import (
	"testing"
	"time"
)

// TestLostRequestCountsOnceThroughChangesOfLeader has three nodes lead in turn while Discord answers nothing. Each
// new leader gets the reports of the others, which repeat what it has told them.
func TestLostRequestCountsOnceThroughChangesOfLeader(t *testing.T) {
	for _, limit := range []int{5, 1 << 20} {
		now := time.Unix(100, 0)
		var nodes [3]*bucket
		for i := range nodes {
			nodes[i] = &bucket{kind: new(kind), mode: new(mode)}
		}
		first := nodes[0]
		answer := Answer{Status: 200, Bucket: "b", Limit: limit, Remaining: limit - 1, Reset: 160_000, ResetAfter: time.Minute}
		first.observe(now, &waiter{slotAt: now}, answer)
		first.observe(now, &waiter{slotAt: now}, Answer{Fate: Lost})
		wantSlots, wantWholeAt := first.window.slots(now), first.refill.wholeAt
		for term := 1; term <= 12; term++ {
			now = now.Add(time.Second)
			leader := nodes[term%len(nodes)]
			for _, follower := range nodes {
				if follower != leader && follower.isReportable() {
					leader.mergeReport(now, follower.report(now))
				}
			}
			slots, lost, wholeAt := leader.window.slots(now), len(leader.refill.lost), leader.refill.wholeAt
			if slots != wantSlots || lost != 1 || !wholeAt.Equal(wantWholeAt) {
				t.Fatalf("limit %d, term %d: %d slots, want %d; %d lost requests, want 1; whole %v too late",
					limit, term, slots, wantSlots, lost, wholeAt.Sub(wantWholeAt))
			}
		}
	}
}
