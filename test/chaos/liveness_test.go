//go:build unix

package chaos

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// scenario runs one fault after the other, each for the least of its lengths.
func scenario(t *testing.T, o options, names ...string) *result {
	t.Helper()
	r := begin(t, o)
	r.during(t.Context(), func(ctx context.Context) {
		defer close(r.done)
		for i, name := range names {
			r.settle(healLimit)
			_ = wait.Try(healLimit, func() error { // else the fault is left out
				return wait.That(r.seen.leader() != "" && r.seen.owner(0) != "", "no leader or owner is known")
			})
			r.happen(ctx, fault{n: i + 1, kind: kindOf(name), length: kindOf(name).least, seed: o.seed - 1})
		}
	})
	res := verdict(t, r)
	if res.skipped > 0 {
		t.Errorf("%d of the faults could not be made", res.skipped)
	}
	return res
}

func TestBotGoesOn(t *testing.T) {
	for name, most := range map[string]time.Duration{
		"op-to-dead": second, "op-to-lagging": 4 * second, "net-thin": 2 * second,
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			o := virtualOptions(t, 1, 0)
			if !testing.Short() {
				o.rate = 60
			}
			if res := scenario(t, o, name); res.silent > most {
				t.Errorf("a shard was silent for %v though a majority could talk, want %v at most", res.silent, most)
			}
		})
	}
}

// TestRealProcesses is the one run on a kernel that is always made. It asserts no speed.
func TestRealProcesses(t *testing.T) {
	t.Parallel()
	o := options{seed: 1, nodes: 3, shards: 1, rate: 20, untimed: true, logf: t.Logf}
	scenario(t, o, "kill-owner", "stop-owner", "term-any")
}

func TestBotGoesOnWhenOperatorsInsistOnAPausedNode(t *testing.T) {
	scenario(t, realOptions(t, max(*seedFlag, 1), 0), "op-to-paused")
}

// With the first seed the clocks jump a year ahead.
func TestBotGoesOnWhenClocksJump(t *testing.T) {
	if !clocksJump {
		t.Skip("a process can shift its clock only on Linux and amd64")
	}
	scenario(t, realOptions(t, max(*seedFlag, 1), 0), "clock-leader", "clock-owner", "clock-all")
}

func TestUncovered(t *testing.T) {
	t.Parallel()
	spans := func(ends ...int64) (out []span) {
		for pair := range slices.Chunk(ends, 2) {
			out = append(out, span{time.Unix(pair[0], 0), time.Unix(pair[1], 0)})
		}
		return out
	}
	for name, tc := range map[string]struct{ covered, want []span }{
		"no answer at all":        {nil, spans(10, 50)},
		"answers":                 {spans(30, 30, 20, 20), spans(10, 20, 20, 30, 30, 50)},
		"excuses that overlap":    {spans(5, 30, 15, 20, 25, 35), spans(35, 50)},
		"an answer after the end": {spans(20, 20, 60, 60), spans(10, 20, 20, 50)},
		"excused to the end":      {spans(20, 70), spans(10, 20)},
	} {
		if got := uncovered(spans(10, 50)[0], tc.covered); !slices.Equal(got, tc.want) {
			t.Errorf("%s: %v, want %v", name, got, tc.want)
		}
	}
}
