package controller

import (
	"testing"
	"time"

	"github.com/botnode/botnode/worker/protocol"
)

func TestRequestWithoutAKeyCountsAsThatOfAServingCopy(t *testing.T) {
	here := source{listener: "here"}
	h := &Host{copies: map[uint64]*Copy{}, ownSource: here}
	for id := uint64(1); id <= 3; id++ {
		h.copies[id] = &Copy{
			id: id, worker: &protocol.WorkerCopy{}, supervisor: &peer{source: here}, addedAt: time.Unix(int64(id), 0),
		}
	}
	for _, step := range []struct{ halts, want uint64 }{{3, 2}, {2, 1}, {1, 3}} {
		h.copies[step.halts].haltedAt = time.Now()
		if got, _ := h.programAt(here, ""); got.Copy != step.want {
			t.Errorf("once copy %d stops, the sender is copy %d, want %d", step.halts, got.Copy, step.want)
		}
	}
}
