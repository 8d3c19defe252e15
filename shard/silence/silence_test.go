package silence

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// world is some shards of a bot, and how many events a minute each gets of a kind.
type world struct {
	w      *Detector
	rng    *rand.Rand
	now    int64
	guilds int
	since  []int64
	found  []MissingKind // of any shard, so far
}

func newWorld(shards, guilds int) *world {
	return &world{w: New(), rng: rand.New(rand.NewPCG(1, uint64(guilds))), now: 100, guilds: guilds, since: make([]int64, shards)}
}

func at(i int) Shard { return Shard{Bot: "b", Layout: 9, Index: uint32(i)} }

// run has minutes pass. rate says how many events a shard gets in a minute, on average.
func (x *world) run(minutes int, rate func(shard int, minute int64) float64) {
	for range minutes {
		for i := range x.since {
			for range x.poisson(rate(i, x.now)) {
				x.w.Of(at(i)).Record(x.now, 1, "INTERACTION_CREATE", uint64(1+x.rng.IntN(x.guilds)))
			}
			x.w.Of(at(i)).Record(x.now, 1, "TYPING_START", 7)
		}
		x.now++
		for i := range x.since {
			x.found = append(x.found, x.w.Missing(x.now, at(i), x.since[i], 1)...)
		}
	}
}

func (x *world) poisson(mean float64) (n int) {
	for p := x.rng.Float64(); p > math.Exp(-mean); p *= x.rng.Float64() {
		n++
	}
	return n
}

// TestLacks: a kind that stops on one shard of some is missed after ten minutes, and until it
// comes again.
func TestLacks(t *testing.T) {
	for _, shards := range []int{2, 3, 16} {
		x := newWorld(shards, 200)
		stops := func(i int, _ int64) float64 {
			if i == 0 {
				return 0
			}
			return 5
		}
		x.run(100, func(int, int64) float64 { return 5 })
		x.run(MaxSilence-1, stops)
		if len(x.found) > 0 {
			t.Fatalf("%d shards: %v is missed at once", shards, x.found)
		}
		x.run(1, stops)
		if !slices.Equal(x.found, []MissingKind{{Kind: "INTERACTION_CREATE"}}) {
			t.Fatalf("%d shards: %v", shards, x.found)
		}
		x.run(100, func(int, int64) float64 { return 0 }) // the others sleep
		if len(x.found) != 101 {
			t.Errorf("%d shards: it isn't missed any more, though it hasn't come", shards)
		}
		if l := x.w.Missing(x.now, at(0), x.now, 2); len(l) > 0 {
			t.Errorf("%d shards: a new session has it at once: %v", shards, l)
		}
		x.run(1, func(int, int64) float64 { return 5 })
		if len(x.found) != 101 {
			t.Errorf("%d shards: it is missed though it comes", shards)
		}
	}
}

// TestNewSessionLacksIt, too: then another one won't help.
func TestNewSessionLacksIt(t *testing.T) {
	x := newWorld(3, 200)
	x.run(100, func(int, int64) float64 { return 5 })
	began := x.now
	x.run(MaxSilence+1, func(i int, _ int64) float64 { return float64(5 * min(i, 1)) })
	if l := x.w.Missing(x.now, at(0), began, 2); !slices.Equal(l, []MissingKind{{Kind: "INTERACTION_CREATE", NewSession: true}}) {
		t.Error(l)
	}
}

// TestLacksNothing: what is no reason to worry, for three days each.
func TestLacksNothing(t *testing.T) {
	day := func(minute int64, shift int64) float64 { // from 0 at night to 1
		return max(0, math.Sin(2*math.Pi*float64(minute+shift)/1440))
	}
	for name, c := range map[string]struct {
		shards, guilds int
		rate           func(shard int, minute int64) float64
	}{
		"always the same":               {4, 500, func(int, int64) float64 { return 3 }},
		"sleeps at night":               {4, 500, func(_ int, m int64) float64 { return 20 * day(m, 0) }},
		"all stop at once":              {4, 500, func(_ int, m int64) float64 { return float64(9 * (m / 480 % 2)) }},
		"a rare kind":                   {16, 500, func(int, int64) float64 { return 0.3 }},
		"rare on one shard":             {16, 500, func(i int, _ int64) float64 { return float64(min(i, 1))*20 + 0.3 }},
		"two guilds that talk at times": {2, 2, func(i int, m int64) float64 { return float64(9 * ((m + int64(i)*200) / 300 % 2)) }},
		"one shard":                     {1, 500, func(_ int, m int64) float64 { return float64(9 * (m / 480 % 2)) }},
		"bursts elsewhere": {2, 500, func(i int, m int64) float64 {
			if i == 1 && m%500 < 45 {
				return 50
			}
			return 0.5
		}},
	} {
		x := newWorld(c.shards, c.guilds)
		x.run(3*24*60, c.rate)
		if len(x.found) > 0 {
			t.Errorf("%s: %d alarms, %v", name, len(x.found), x.found[0])
		}
	}
}

// TestLacksOnce: a shard whose guilds sleep while the others' are awake is missed in the first night
// alone.
func TestLacksOnce(t *testing.T) {
	x := newWorld(2, 500)
	night := func(i int, m int64) float64 { return float64(9 * max(i, int(m/480%2))) }
	x.run(1440, night)
	first := len(x.found)
	x.run(6*1440, night)
	if first == 0 || len(x.found) != first {
		t.Errorf("%d alarms in the first night, and %d later", first, len(x.found)-first)
	}
}

// TestLacksWhileAway: a shard that has been away gets all at once what it missed.
func TestLacksWhileAway(t *testing.T) {
	x := newWorld(2, 200)
	x.run(100, func(int, int64) float64 { return 5 })
	x.since[0] = x.now + 49
	x.run(49+MaxSilence, func(i int, _ int64) float64 { return float64(5 * i) })
	if len(x.found) > 0 {
		t.Error("it is missed as soon as the shard is back")
	}
	x.run(1, func(i int, _ int64) float64 { return float64(5 * i) })
	if len(x.found) != 1 {
		t.Error("it isn't missed any more")
	}
}

// TestKeep: a bot that has grown begins anew.
func TestKeep(t *testing.T) {
	w := New()
	w.Of(at(0)).Record(1, 1, "X", 1)
	w.Of(Shard{Bot: "c", Layout: 1}).Record(1, 1, "X", 1)
	w.Keep("b", 18)
	if len(w.shards) != 1 {
		t.Error(w.shards)
	}
}
