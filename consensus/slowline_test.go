package consensus

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// withDelays returns a cluster in which the requests of a node take as long as delay says.
func withDelays(t *testing.T, delay func(id string) time.Duration) *cluster {
	return newCluster(t, 3, func(o *Options) {
		id := o.ID
		o.Layer = &line{StreamLayer: o.Layer, sent: func([]byte) { time.Sleep(delay(id)) }}
	})
}

func TestLeaderWithASlowLineHandsOver(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var slow atomic.Value
		c := withDelays(t, func(id string) time.Duration {
			if slow.Load() == id {
				return 260 * time.Millisecond
			}
			return 0
		})
		first := c.Leader()
		slow.Store(first.id)
		start := time.Now()
		wait.Until(t, "another leader", func() bool { return c.Leader() != first })
		if took := time.Since(start); took > 4*time.Second {
			t.Errorf("it has led for %v", took)
		}
		term := c.Leader().Term()
		time.Sleep(time.Minute)
		if now := c.Leader().Term(); now != term {
			t.Errorf("a slow follower has raised the term from %d to %d", term, now)
		}
	})
}

// A node's first wait of 1.5 s can double eight times within eight minutes, so each of the three hands over eight times
// at most. Who gets the leadership next is chance. Without the doubling there are about a hundred terms.
func TestLeadershipSettlesIfAllLinesAreSlow(t *testing.T) {
	for delay, mostTerms := range map[time.Duration]uint64{120 * time.Millisecond: 0, 260 * time.Millisecond: 3 * 8} {
		simtest.Sub(t, delay.String(), func(t *testing.T) {
			var isSlow atomic.Bool
			c := withDelays(t, func(string) time.Duration {
				if isSlow.Load() {
					return delay
				}
				return 0
			})
			term := c.Leader().Term()
			isSlow.Store(true)
			time.Sleep(8 * time.Minute)
			terms := c.Leader().Term() - term
			t.Logf("%d new terms", terms)
			if terms > mostTerms {
				t.Errorf("%d new terms in eight minutes, want %d at most", terms, mostTerms)
			}
		})
	}
}
