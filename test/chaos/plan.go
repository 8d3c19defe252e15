//go:build unix

package chaos

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// fault is one entry of a schedule.
type fault struct {
	n          int
	kind       *kind
	at, length time.Duration
	// seed decides the details that the kind leaves open, such as the victim, codes and rates.
	seed uint64
	// again marks the second fault of a pair (see pairs). The silence that it causes is always measured.
	again bool
	// then are the faults that follow this fault at once. Their times count from when this fault has begun.
	then []fault
}

func (f fault) String() string {
	parts := []string{fmt.Sprintf(
		"fault %3d, due at %6.1fs: %-16s for %.1fs", f.n, f.at.Seconds(), f.kind.name, f.length.Seconds())}
	for _, next := range f.then {
		parts = append(parts, next.kind.name)
	}
	return strings.Join(parts, ", then ")
}

// rng returns the source of the fault's random choices. Each call begins the same sequence anew.
func (f fault) rng() *rand.Rand { return rand.New(rand.NewPCG(f.seed, 7)) }

// calm is the time before the first fault, and after the last has ended.
const calm = time.Second

// plan makes a schedule of the given length. Of ten faults, about overlap begin while the fault before them still
// lasts. Idle times come on top of the length. Equal arguments make equal schedules.
func plan(seed uint64, length time.Duration, kinds []*kind, overlap int) []fault {
	rng := rand.New(rand.NewPCG(seed, 1))
	var out []fault
	end := time.Duration(0)
	last := fault{}
	for at := calm; ; {
		f := draw(rng, kinds, length)
		f.n = len(out) + 1
		f.at = at
		if f.kind.idles {
			f.at = max(at, end+calm)
			length += f.length
		}
		if f.kind.lasts && f.at+f.kind.least+calm <= length {
			f.length = min(f.length, length-calm-f.at)
			out = append(out, f)
			at += between(rng, 0, second)
			continue
		}
		if f.at+f.length+calm > length {
			return out
		}
		out = append(out, f)
		last = f
		end = max(end, f.at+f.length)
		for _, next := range f.then {
			end = max(end, f.at+next.at+next.length)
		}
		at = end + between(rng, 200*time.Millisecond, 1500*time.Millisecond)
		if rng.IntN(10) < overlap {
			at = between(rng, last.at+100*time.Millisecond, end)
		}
		if f.kind.idles { // the next fault meets idle nodes, and users come back in the middle of it
			at = end - between(rng, 0, 2*second)
		}
	}
}

// moment is the longest time between faults that follow each other at once: about a round trip on a slow link.
const moment = 300 * time.Millisecond

// draw returns a random fault for a run of the given length, together with the faults that follow it at once.
func draw(rng *rand.Rand, kinds []*kind, length time.Duration) fault {
	k := pick(rng, kinds)
	most := max(k.least, min(k.most, length/4)) // a short run has short faults, or it would have only one
	if k.idles || k.lasts {                     // it leaves time for other faults
		most = k.most
	}
	f := fault{kind: k, length: between(rng, k.least, most), seed: rng.Uint64()}
	var at time.Duration
	for _, name := range k.then {
		group := slices.DeleteFunc(slices.Clone(kinds), func(k *kind) bool { return !strings.HasPrefix(k.name, name) })
		if len(group) > 0 {
			next := draw(rng, group, length)
			at += between(rng, 0, moment)
			next.at = at
			f.then = append(f.then, next)
		}
	}
	return f
}

func pick(rng *rand.Rand, kinds []*kind) *kind {
	total := 0
	for _, k := range kinds {
		total += k.weight
	}
	n := rng.IntN(total)
	for _, k := range kinds {
		n -= k.weight
		if n < 0 {
			return k
		}
	}
	return kinds[0] // not reached: the weights add up to total
}

// chosen returns the kinds that are possible in this run and whose names begin with one of the prefixes in o.kinds.
// Commas separate the prefixes, and "" allows all kinds.
func chosen(o options) []*kind { return chosenOf(kinds, o) }

func chosenOf(all []kind, o options) []*kind {
	var out []*kind
	for i := range all {
		k := &all[i]
		wanted := o.kinds == "" || slices.ContainsFunc(strings.Split(o.kinds, ","), func(n string) bool {
			return strings.HasPrefix(k.name, n)
		})
		spoilsSoak := o.soak && k.alsoKills // a soak compares a process's memory with what it had earlier
		if wanted && o.has(k) && !spoilsSoak {
			out = append(out, k)
		}
	}
	return out
}

// has reports whether a run has what a kind needs.
func (o options) has(k *kind) bool {
	lacksNetwork := k.network && !o.network
	lacksDisks := k.disk && !o.disks
	canShiftClocks := clocksJump && o.bin != ""
	lacksClocks := k.clock && !canShiftClocks
	lacksProcesses := k.pauses && o.virtual
	lacksWorker := ((k.ofWorker || k.needsWorker) && !o.worker) || (k.ofParts && !o.parts) || (k.ofWhole && o.parts)
	lacksHome := k.ofHome && !o.hasHome()
	lacksAnything := lacksNetwork || lacksDisks || lacksClocks || lacksProcesses || lacksWorker || lacksHome
	isOfOtherSeeds := (k.ofEvenSeeds && o.seed%2 == 1) || (k.ofFewSeeds && o.seed%5 != 2)
	isLeftOut := isOfOtherSeeds && o.kinds == ""
	return !lacksAnything && !isLeftOut && o.nodes >= k.nodes
}

// pairs makes a schedule of pairs of faults. The second of a pair comes up to gap after the first has ended, when the
// cluster has no reserve left. names lists the pairs, as in "net-leader+net-owner,kill-owner+kill-owner".
func pairs(seed uint64, length, gap time.Duration, names string) (out []fault) {
	rng := rand.New(rand.NewPCG(seed, 4))
	all := strings.Split(names, ",")
	for at := calm; ; {
		a, b, _ := strings.Cut(all[len(out)/2%len(all)], "+")
		first := fault{n: len(out) + 1, kind: kindOf(a), at: at, seed: rng.Uint64()}
		first.length = between(rng, first.kind.least, first.kind.most)
		at += first.length + between(rng, 200*time.Millisecond, gap)
		then := fault{n: len(out) + 2, kind: kindOf(b), at: at, length: 5 * second, seed: rng.Uint64(), again: true}
		if at += then.length + between(rng, 3*second, 6*second); at > length {
			return out
		}
		out = append(out, first, then)
	}
}

func between(rng *rand.Rand, low, high time.Duration) time.Duration {
	if high <= low {
		return low
	}
	return low + time.Duration(rng.Int64N(int64(high-low)))
}

// kindOf is the kind with a name.
func kindOf(name string) *kind {
	return &kinds[slices.IndexFunc(kinds, func(k kind) bool { return k.name == name })]
}
