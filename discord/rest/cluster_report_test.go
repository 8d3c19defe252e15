package rest

import (
	"net/http"
	"testing"
	"time"
)

func emptyBucket() *bucket { return &bucket{kind: new(kind), mode: new(mode)} }

// useSlot has a bucket count one request that is answered at once.
func useSlot(b *bucket, now time.Time, limit, remaining int) {
	b.observe(now, &waiter{slotAt: now}, Answer{
		Status: http.StatusOK, Bucket: "b", Limit: limit, Remaining: remaining, ResetAfter: time.Minute,
		Reset: now.Add(time.Minute).UnixMilli(),
	})
}

// bucketWithLoss returns a bucket in which one request was answered, and one lost.
func bucketWithLoss(now time.Time, limit int) *bucket {
	b := emptyBucket()
	useSlot(b, now, limit, limit-1)
	b.observe(now, &waiter{slotAt: now}, Answer{Fate: Lost})
	return b
}

// TestLostRequestCountsOnceThroughChangesOfLeader has three nodes lead in turn while Discord answers nothing. Each
// new leader gets the reports of the others, which repeat what it has told them.
func TestLostRequestCountsOnceThroughChangesOfLeader(t *testing.T) {
	for _, limit := range []int{5, 1 << 20} {
		now := time.Unix(100, 0)
		nodes := []*bucket{bucketWithLoss(now, limit), emptyBucket(), emptyBucket()}
		wantSlots, wantWholeAt := nodes[0].window.slots(now), nodes[0].refill.wholeAt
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

// TestMergedLossesAllowOneRequestUntilAnAnswer: two nodes that have counted alone may each have lost a request.
func TestMergedLossesAllowOneRequestUntilAnAnswer(t *testing.T) {
	now := time.Unix(100, 0)
	leader, follower := bucketWithLoss(now, 10), bucketWithLoss(now, 10)
	now = now.Add(time.Millisecond)
	leader.mergeReport(now, follower.report(now))
	if n := leader.available(now); n != 1 {
		t.Errorf("%d requests may be sent before an answer, want 1", n)
	}
	now = now.Add(time.Millisecond)
	useSlot(leader, now, 10, 6)
	if n := leader.available(now); n <= 1 {
		t.Errorf("%d requests may be sent after an answer", n)
	}
}

// TestLongOutageTakesNoMoreSlotsThanABucketHas: the first answer is to a request of unknown age, as one that another
// node has reported. So it may include none of the lost requests.
func TestLongOutageTakesNoMoreSlotsThanABucketHas(t *testing.T) {
	now := time.Unix(100, 0)
	answer := Answer{Limit: 5, Remaining: 4, ResetAfter: time.Second}
	var r refill
	r.count(now, now, answer)
	for range 600 {
		now = now.Add(2 * time.Second)
		r.countLost(now)
	}
	r.count(now, time.Time{}, answer)
	if wait := r.wholeAt.Sub(now); wait > 7*time.Second {
		t.Errorf("a bucket of 5 in 5 s is whole after %v", wait)
	}
}
