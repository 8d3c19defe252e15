//go:build unix

package consensus

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/testkit/goal"
)

// benchCluster starts three nodes with their log in a store, "" for memory.
func benchCluster(b *testing.B, kind store.Kind, commit time.Duration) *cluster {
	b.Helper()
	dir := b.TempDir()
	return newCluster(b, 3, func(o *Options) {
		o.Timeouts = Safe()
		o.Timeouts.Commit = commit
		if kind != "" {
			o.Memory, o.Dir, o.LogStore = nil, dir, kind
		}
	})
}

// BenchmarkLogStores compares the stores for the log on three nodes in one process, with entries of 1 KiB: how long one takes
// by itself, and how many come through in a second with 64 on their way. Their rounds alternate, so that both have the same
// disk; reported are the medians of the rounds.
func BenchmarkLogStores(b *testing.B) {
	const rounds, alone, many, flying = 7, 200, 4000, 64
	entry := append([]byte("id "), bytes.Repeat([]byte("x"), 1024)...)
	leaders, took, rate := map[store.Kind]*testNode{}, map[store.Kind][]float64{}, map[store.Kind][]float64{}
	for _, kind := range store.Kinds {
		leaders[kind] = benchCluster(b, kind, 50*time.Millisecond).Leader()
	}
	for b.Loop() {
		for range rounds {
			for _, kind := range store.Kinds {
				var each []float64
				for range alone {
					start := time.Now()
					answered(b, leaders[kind].Propose(entry))
					each = append(each, float64(time.Since(start).Microseconds()))
				}
				took[kind] = append(took[kind], goal.Median(each))
				start := time.Now()
				inFlight(b, leaders[kind], entry, many, flying)
				rate[kind] = append(rate[kind], many/time.Since(start).Seconds())
			}
		}
	}
	for _, kind := range store.Kinds {
		b.ReportMetric(goal.Median(took[kind]), string(kind)+"-one-µs")
		b.ReportMetric(goal.Median(rate[kind]), string(kind)+"-entries/s")
	}
	b.ReportMetric(goal.Median(took[store.Bolt])/goal.Median(took[store.WAL]), "one-bolt/wal")
	b.ReportMetric(goal.Median(rate[store.WAL])/goal.Median(rate[store.Bolt]), "entries-wal/bolt")
}

func answered(b *testing.B, f *Future) {
	b.Helper()
	if _, _, err := f.Result(); err != nil {
		b.Fatal(err)
	}
}

// inFlight proposes an entry n times, with some of them on their way.
func inFlight(b *testing.B, l *testNode, entry []byte, n, flying int) {
	b.Helper()
	var open []*Future
	for range n {
		if len(open) == flying {
			answered(b, open[0])
			open = open[1:]
		}
		open = append(open, l.Propose(entry))
	}
	for _, f := range open {
		answered(b, f)
	}
}

// BenchmarkInFlight measures throughput with several entries on their way.
func BenchmarkInFlight(b *testing.B) {
	for _, tc := range []struct {
		kind         store.Kind
		size, flying int
	}{
		{store.WAL, 64 << 10, 8}, {store.WAL, 256 << 10, 4}, {store.Bolt, 64 << 10, 8}, {store.Bolt, 256 << 10, 4}, {"", 64 << 10, 8},
	} {
		b.Run(fmt.Sprintf("%s/%dKiB x %d", cmp.Or(tc.kind, "memory"), tc.size>>10, tc.flying), func(b *testing.B) {
			l := benchCluster(b, tc.kind, 10*time.Millisecond).Leader()
			b.SetBytes(int64(tc.size))
			b.ResetTimer()
			inFlight(b, l, append([]byte("id "), bytes.Repeat([]byte("x"), tc.size)...), b.N, tc.flying)
		})
	}
}

// BenchmarkFollowerLearns measures how long after the leader's answer on an idle cluster a follower has applied the
// entry. Without the push it is one to two commit timeouts.
func BenchmarkFollowerLearns(b *testing.B) {
	for _, commit := range []time.Duration{2 * time.Millisecond, 10 * time.Millisecond, 50 * time.Millisecond} {
		b.Run(commit.String(), func(b *testing.B) {
			c := benchCluster(b, "", commit)
			l, n := c.Leader(), c.Follower()
			var took []time.Duration
			for b.Loop() {
				index, _, err := l.Propose([]byte("id x")).Result()
				must(b, err)
				start := time.Now()
				for {
					applied, raised := n.fsm.applied.next()
					if applied >= index {
						break
					}
					<-raised
				}
				took = append(took, time.Since(start))
			}
			slices.Sort(took)
			b.ReportMetric(float64(took[len(took)/2].Microseconds()), "p50-µs")
			b.ReportMetric(float64(took[len(took)*99/100].Microseconds()), "p99-µs")
		})
	}
}

// BenchmarkIdle measures the processor time that three idle nodes in one process take, in percent of one core. Run it
// with -benchtime 1x.
func BenchmarkIdle(b *testing.B) {
	for _, commit := range []time.Duration{time.Millisecond, 2 * time.Millisecond, 10 * time.Millisecond, 50 * time.Millisecond} {
		b.Run(commit.String(), func(b *testing.B) {
			c := benchCluster(b, "", commit)
			c.EnsureSame()
			before, start := cpuTime(b), time.Now()
			<-time.After(2 * time.Second)
			b.ReportMetric(100*(cpuTime(b)-before).Seconds()/time.Since(start).Seconds(), "%core")
		})
	}
}

func cpuTime(b *testing.B) time.Duration {
	b.Helper()
	var u syscall.Rusage
	must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
