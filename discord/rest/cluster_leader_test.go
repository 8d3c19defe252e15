package rest

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestBarrierOfASecondTerm: a node that is elected again holds requests for the whole time of its new barrier.
func TestBarrierOfASecondTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newMesh(t, atOnce).start("joe", 1, Options{}, nil).c
		held := func() bool {
			synctest.Wait()
			c.local.mu.Lock()
			defer c.local.mu.Unlock()
			return c.local.mode.held
		}
		for term := range uint64(2) {
			c.SetLeader(Leader{ID: "joe", Term: term + 1, Nodes: []string{"joe", "mike"}})
			time.Sleep(barrierTime * 3 / 4)
		}
		if !held() {
			t.Error("the first term's timer has lifted the second term's barrier")
		}
		time.Sleep(barrierTime / 4)
		if held() {
			t.Error("the barrier outlasts its time")
		}
	})
}
