package shard

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// fates records what outcomes were told of their writes, in order.
type fates struct {
	mu  sync.Mutex
	all []string
}

func (f *fates) end(name string) func(bool) {
	return func(committed bool) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.all = append(f.all, fmt.Sprint(name, committed))
	}
}

func (f *fates) get() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.all)
}

// What commits is what an outcome is settled to, and each outcome hears once what
// became of its writes.
func TestOutcomesAreSettledAndTold(t *testing.T) {
	write := []fsm.KVChange{{Key: "k", Value: []byte("v")}}
	stale := []fsm.KVRead{{Key: "k", Version: 1 << 40}}
	settled := func(out Outcome, ok bool) func(context.Context) (Outcome, bool) {
		return func(context.Context) (Outcome, bool) { return out, ok }
	}
	for name, tt := range map[string]struct {
		handle func(f *fates, run int) Outcome
		runs   int
		want   []string
	}{
		"committed": {func(f *fates, _ int) Outcome {
			return Outcome{Settle: settled(Outcome{Writes: write, End: f.end("a ")}, true), End: f.end("never ")}
		}, 1, []string{"a true"}},
		"unsettled": {func(f *fates, run int) Outcome {
			return Outcome{Settle: settled(Outcome{Writes: write, End: f.end("a ")}, run > 2), End: f.end("never ")}
		}, 3, []string{"a true"}},
		"failed": {func(f *fates, run int) Outcome {
			if run == 1 {
				return Outcome{Err: errors.New("no"), End: f.end("a ")}
			}
			return Outcome{Writes: write, End: f.end("b ")}
		}, 2, []string{"a false", "b true"}},
		"after a conflict": {func(f *fates, _ int) Outcome {
			return Outcome{Reads: stale, Writes: write, End: f.end("a "), Again: func() (Outcome, bool) {
				return Outcome{Settle: settled(Outcome{Writes: write, End: f.end("b ")}, true)}, true
			}}
		}, 1, []string{"a false", "b true"}},
		"refused": {func(f *fates, run int) Outcome {
			if run == 1 {
				return Outcome{Writes: []fsm.KVChange{{Delete: true}}, End: f.end("a ")}
			}
			return Outcome{}
		}, 2, []string{"a false"}},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			var runs calls
			f := new(fates)
			_, p := started(t, 0, func(d Delivery) Outcome { return tt.handle(f, runs.add(d.Handler)) })
			oneEntry(p, "h")
			awaitDone(t, p)
			wait.Until(t, "all is told", func() bool { return len(f.get()) >= len(tt.want) })
			if got := f.get(); !slices.Equal(got, tt.want) || runs.get("h") != tt.runs {
				t.Errorf("%d runs, told %v; want %d, %v", runs.get("h"), got, tt.runs, tt.want)
			}
		})
	}
}
