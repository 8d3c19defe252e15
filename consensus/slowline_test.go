package consensus

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// withDelays returns a cluster in which the requests of a node take as long as delay says.
func withDelays(t *testing.T, nodes int, log *zap.Logger, delay func(id string) time.Duration) *cluster {
	return newCluster(t, nodes, func(o *Options) {
		id := o.ID
		o.Logger = log
		o.Layer = &line{StreamLayer: o.Layer, sent: func([]byte) { time.Sleep(delay(id)) }}
	})
}

func TestLeaderWithASlowLineHandsOver(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var slow atomic.Value
		const trip = 260 * time.Millisecond
		core, logs := observer.New(zap.WarnLevel)
		c := withDelays(t, 3, zap.New(core), func(id string) time.Duration {
			if slow.Load() == id {
				return trip
			}
			return 0
		})
		first := c.Leader()
		slow.Store(first.id)
		start := time.Now()
		wait.Until(t, "another leader", func() bool { return c.Leader() != first })
		// The followers may also elect another leader by themselves, before this one has decided anything.
		decided := time.Now()
		if warnings := logs.FilterField(zap.String("code", "leader_line_slow")).All(); len(warnings) > 0 {
			decided = warnings[0].Time
		}
		if took := decided.Sub(start); took > 3*time.Second {
			t.Errorf("it has noticed its slow line after %v", took)
		}
		// The transfer needs three requests one after the other: the one that is under way, the empty entry, and the
		// order to stand for election. Each takes a second trip if it needs a new connection. The seventh trip is for
		// the polling, of the leader and of this test.
		if took := time.Since(decided); took > 7*trip {
			t.Errorf("the transfer has taken %v", took)
		}
		term := c.Leader().Term()
		time.Sleep(time.Minute)
		if now := c.Leader().Term(); now != term {
			t.Errorf("a slow follower has raised the term from %d to %d", term, now)
		}
	})
}

func TestLimitOfASlowLineDependsOnTheVoters(t *testing.T) {
	for nodes, handsOver := range map[int]bool{3: false, 5: true} {
		simtest.Sub(t, fmt.Sprint(nodes, " voters"), func(t *testing.T) {
			var slow atomic.Value
			c := withDelays(t, nodes, zap.NewNop(), func(id string) time.Duration {
				if slow.Load() == id {
					return 175 * time.Millisecond
				}
				return 0
			})
			first := c.Leader()
			slow.Store(first.id)
			time.Sleep(10 * time.Second)
			if got := c.Leader() != first; got != handsOver {
				t.Errorf("the leader has handed over: %v, want %v", got, handsOver)
			}
		})
	}
}

// A node's first wait of 1.5 s can double eight times within eight minutes, so each of the three hands over eight times
// at most. Who gets the leadership next is chance. Without the doubling there are about a hundred terms.
func TestLeadershipSettlesIfAllLinesAreSlow(t *testing.T) {
	for delay, mostTerms := range map[time.Duration]uint64{120 * time.Millisecond: 0, 260 * time.Millisecond: 3 * 8} {
		simtest.Sub(t, delay.String(), func(t *testing.T) {
			var isSlow atomic.Bool
			c := withDelays(t, 3, zap.NewNop(), func(string) time.Duration {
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
