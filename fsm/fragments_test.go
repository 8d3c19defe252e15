package fsm

import (
	"bytes"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// cut returns a command in three small fragments.
func cut(generation uint64, c *Events) (all []*Fragment) {
	p := *slices.Collect(Fragments(c, Encode(generation, c)))[0]
	for p.Data = range slices.Chunk(p.Data, (len(p.Data)+2)/3) {
		all = append(all, new(p))
		p.At = p.end()
	}
	return all
}

func fragmentCases() []guardCase {
	p, other := cut(1, events(1, 1, message(2, 40))), cut(1, events(1, 1, message(2, 41)))
	gap, stale := cut(1, events(1, 7, message(8, 40))), cut(9, events(1, 1, message(2, 40)))
	has := func(c int64, kept uint64) func(*bench) bool {
		return func(b *bench) bool {
			return b.shard(shard0).C == c && uint64(len(b.bot().fragments[shard0].Data)) == kept
		}
	}
	whole := func(data []byte, size uint64) *Fragment {
		return &Fragment{Bot: testBot, Shard: shard0, Epoch: 1, SID: "s1", Last: 2, Size: size, Data: data}
	}
	moved := []Command{p[0], p[1], &Grant{Bot: testBot, Shard: shard0, Epoch: 1, To: mike, Adopt: true}}
	anew := cut(1, events(2, 1, message(2, 40)))
	down := Encode(1, &Down{Node: joe})
	return []guardCase{
		{name: "a first fragment", cmd: p[0], holds: has(1, p[0].end())},
		{name: "a fragment again", before: []Command{p[0], p[1]}, cmd: p[0], code: Old, holds: has(1, p[1].end())},
		{name: "a fragment too early", before: []Command{p[0]}, cmd: p[2], code: Conflict},
		{name: "a fragment behind another command's", before: []Command{other[0]}, cmd: p[1], code: Conflict},
		{name: "the last fragment", before: []Command{other[0], p[0], p[1]}, cmd: p[2], holds: has(2, 0)},
		{name: "a late fragment", before: []Command{p[0], p[1], p[2]}, cmd: p[0], code: Old, holds: has(2, 0)},
		{name: "fragments after a gap", before: []Command{gap[0], gap[1]}, cmd: gap[2], code: Gap},
		{name: "another generation", before: []Command{stale[0], stale[1]}, cmd: stale[2], code: StaleGeneration},
		{name: "events drop fragments", before: []Command{p[0]}, cmd: events(1, 1, message(2, 40)), holds: has(2, 0)},
		{name: "a fragment of another owner", cmd: cut(1, events(0, 1, message(2, 40)))[0], code: Fenced},
		{name: "a dead owner's last fragment", before: moved, cmd: p[2], code: Fenced, holds: has(1, p[1].end())},
		{name: "from the next owner", before: append(moved[:3:3], anew[0], anew[1]), cmd: anew[2], holds: has(2, 0)},
		{name: "a fragment of no shard", cmd: &Fragment{Bot: testBot, Shard: ShardKey{Layout: 9}}, code: Refused},
		{name: "a fragment beyond the end", cmd: whole(down, 1), code: Refused},
		{name: "a fragment of too much", cmd: whole(down, MaxCommand+1), code: Refused},
		{name: "fragments of no events", cmd: whole(down, uint64(len(down))), code: Malformed},
	}
}

// TestFragmentsChangeNothing: whatever late repeats and snapshots come first, an owner that proposes all fragments
// in order ends with the state that the command itself gives.
func TestFragmentsChangeNothing(t *testing.T) {
	cmd, next := events(1, 1, message(2, 40), message(3, 41)), events(1, 3, message(4, 40))
	want := setup(t)
	want.must(&Rules{N: KnownRules}, cmd, next)
	late := append(cut(1, cmd), cut(1, events(1, 1, message(2, 40)))...)
	rapid.Check(t, func(r *rapid.T) {
		b := setup(t)
		b.must(&Rules{N: KnownRules})
		for _, p := range append(rapid.SliceOf(rapid.SampledFrom(late)).Draw(r, "late"), cut(1, cmd)...) {
			b.do(p)
			if rapid.Bool().Draw(r, "restore") {
				if err := b.Restore(bytes.NewReader(b.snapshot())); err != nil {
					r.Fatal(err)
				}
			}
		}
		b.must(next)
		if b.state.Digest() != want.state.Digest() {
			r.Fatalf("another state, with %d entries for %d", len(b.pending()), len(want.pending()))
		}
	})
}
