//go:build unix

package chaos

import (
	"testing"
	"time"
)

// The loads of TestLoad, as shares of what the machine is measured to carry.
const (
	steadyShare   = 0.25
	overloadShare = 1.5
)

// TestLoad has a flood of messages counted while nodes are killed: in turn the leader, an owner and a follower. With
// -chaos.time it first measures what the machine carries. Then it runs at a share of that for the given time, and above
// it for a tenth of that time.
func TestLoad(t *testing.T) {
	if *timeFlag == 0 {
		tryWithKills(t, floodOptions(t, 500, 9*time.Second), 3*time.Second)
		return
	}
	const killPeriod = 10 * time.Second
	capacity := measureCapacity(t)
	t.Run("steady", func(t *testing.T) {
		t.Logf("LOAD %.0f %% of %.0f messages/s", 100*steadyShare, capacity)
		tryWithKills(t, floodOptions(t, int(steadyShare*capacity), *timeFlag), killPeriod)
	})
	t.Run("overload", func(t *testing.T) {
		t.Logf("LOAD %.0f %% of %.0f messages/s", 100*overloadShare, capacity)
		o := floodOptions(t, int(overloadShare*capacity), max(*timeFlag/10, 2*killPeriod))
		o.overloaded = true
		if backlog := tryWithKills(t, o, killPeriod).backlog; backlog < 2*o.flood {
			t.Errorf("the cluster wasn't overloaded: only %d messages were waiting at the end", backlog)
		}
	})
}

// measureCapacity returns how many messages a second a cluster without faults counts if they all come at once.
func measureCapacity(t *testing.T) (perSecond float64) {
	t.Run("capacity", func(t *testing.T) {
		o := floodOptions(t, 100_000, 3*time.Second)
		o.overloaded = true
		perSecond = float64(try(t, o, nil).carried)
	})
	if perSecond == 0 {
		t.Fatal("the other loads need the figure of the subtest capacity")
	}
	return perSecond
}

func floodOptions(t *testing.T, perSecond int, length time.Duration) options {
	o := realOptions(t, max(*seedFlag, 1), length)
	o.flood = perSecond
	o.network = false
	return o
}

func tryWithKills(t *testing.T, o options, period time.Duration) *result {
	res := try(t, o, killEvery(o.seed, period, o.length))
	total(t, []*result{res})
	return res
}
