//go:build unix

package chaos

import (
	"context"
	"slices"
	"testing"
	"time"
)

// scenario runs one fault after the other, each for the least of its lengths.
func scenario(t *testing.T, names ...string) {
	t.Helper()
	if testing.Short() {
		t.Skip("-short: real processes are left to the long form, which .ci/run takes")
	}
	o := testOptions(t, max(*seedFlag, 1), 0)
	for _, name := range names {
		if k := kindOf(name); k.network && !o.network || k.clock && !clocksJump {
			t.Skipf("%s needs Linux: root for networks, and amd64 for clocks", name)
		}
	}
	buildBot(t)
	r, err := begin(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	res := judged(t, r, func() {
		r.during(t.Context(), func(ctx context.Context) {
			defer close(r.done)
			for i, name := range names {
				r.settle(healLimit)
				_ = until(ctx, healLimit, func() error { _, err := leader(r, nil); return err }) // else it is skipped
				r.happen(ctx, fault{n: i + 1, kind: kindOf(name), length: kindOf(name).least, seed: o.seed - 1})
			}
		})
	})
	if res.skipped > 0 {
		t.Errorf("%d of the faults could not be made", res.skipped)
	}
}

func TestBotGoesOnWhenOperatorsAskTheImpossible(t *testing.T) {
	scenario(t, "op-to-dead", "op-to-paused", "op-to-lagging")
}

func TestBotGoesOnOverAThinLine(t *testing.T) { scenario(t, "net-thin") }

// With the first seed the clocks jump a year ahead.
func TestBotGoesOnWhenClocksJump(t *testing.T) {
	scenario(t, "clock-leader", "clock-owner", "clock-all")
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
