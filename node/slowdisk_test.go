package node

import (
	"testing"
	"time"

	"github.com/botnode/botnode/consensus"
)

func TestDiskThatRelapsesIsAvoidedForLonger(t *testing.T) {
	t.Parallel()
	var verdict diskVerdict
	now := time.Unix(1e9, 0)
	recovery := func() time.Duration {
		slowAt := now
		verdict.update(now, consensus.Disk{IsSlow: true, LastAppend: now, LastSlow: now})
		verdict.update(now.Add(time.Hour), consensus.Disk{WasQuick: true, LastAppend: now, LastSlow: slowAt})
		for verdict.isSlow {
			now = now.Add(time.Second)
			verdict.update(now, consensus.Disk{WasQuick: true, LastAppend: now, LastSlow: slowAt})
		}
		return now.Sub(slowAt)
	}
	for _, seconds := range []time.Duration{30, 60, 120, 240, 480, 960, 960} {
		if got := recovery(); got != seconds*time.Second {
			t.Errorf("it has recovered after %v, want %d s", got, seconds)
		}
	}
	now = now.Add(diskRelapse + time.Second)
	if got := recovery(); got != diskRecovery {
		t.Errorf("after a long quiet time it has recovered after %v", got)
	}
}
