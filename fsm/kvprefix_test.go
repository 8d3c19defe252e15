package fsm

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// storeModel is what the store should hold.
type storeModel map[string]int64

func (m storeModel) change(ch KVChange) {
	switch {
	case ch.DeletePrefix:
		maps.DeleteFunc(m, func(key string, _ int64) bool {
			return strings.HasPrefix(key, ch.Key) && !strings.HasPrefix(key, "botnode/")
		})
	case ch.Delete:
		delete(m, ch.Key)
	default:
		m[ch.Key] += ch.Add
	}
}

func (m storeModel) compare(t *testing.T, b *Bot, names []string) {
	t.Helper()
	got := storeModel{}
	for key, item := range b.KVWalk(KVRange{}, true) {
		got[key], _ = strconv.ParseInt(string(item.Value), 10, 64)
	}
	if !maps.Equal(got, m) {
		t.Fatalf("the store has %v, want %v", got, m)
	}
	for _, name := range names {
		var want []Score
		for member := range uint64(500) {
			points, there := m[RankingKey(name, member)]
			if _, ok := b.KVGet(RankingKey(name, member)); ok != there {
				t.Fatalf("%s has member %d: %v", name, member, ok)
			}
			if there {
				want = append(want, Score{member, points})
			}
		}
		slices.SortStableFunc(want, func(a, b Score) int { return int(b.Points - a.Points) })
		r := b.Ranking(name)
		if r.Len() != len(want) {
			t.Fatalf("%s has %d members, want %d", name, r.Len(), len(want))
		}
		for i, s := range want {
			if r.At(i) != s || i%50 == 0 && r.Before(s) != i {
				t.Fatalf("%s has %v at %d, want %v", name, r.At(i), i, s)
			}
		}
	}
}

// Writes, deletions of prefixes, sweeps and snapshots come in any order: no read sees a deleted key, no key that is
// written afterwards is lost, and rankings follow the keys.
func TestDeletedPrefixesAreGoneAtOnce(t *testing.T) {
	names := []string{"b/1/xp", "b/2/xp", "botnode/xp", "c"}
	b, m, r := setup(t), storeModel{}, rand.New(rand.NewPCG(1, 2))
	b.must(&Rules{N: RulesRanges})
	unswept := 0
	for id := range uint64(200) {
		name := names[r.IntN(len(names))]
		var changes []KVChange
		switch r.IntN(8) {
		case 0:
			prefixes := []string{"b", "b/1/", RankingPrefix("b/2/xp"), "c"}
			ch := KVChange{Key: prefixes[r.IntN(len(prefixes))], DeletePrefix: true}
			b.must(&KVWrite{Bot: testBot, ID: id + 1, Change: ch})
			m.change(ch)
		case 1:
			b.do(&Sweep{Bot: testBot, Step: b.bot().Sweeps, Most: 70})
		case 2:
			if err := b.Restore(bytes.NewReader(b.snapshot())); err != nil {
				t.Fatal(err)
			}
		case 3, 4:
			changes = append(changes, KVChange{Key: RankingKey(name, r.Uint64N(500)), Delete: true})
		default:
			for range 1 + 400*r.IntN(2) {
				changes = append(changes, KVChange{Key: RankingKey(name, r.Uint64N(500)), Add: 2*r.Int64N(4) - 3})
			}
		}
		if changes != nil {
			b.must(&KVBatch{Bot: testBot, ID: id + 1, Changes: changes})
		}
		for _, ch := range changes {
			m.change(ch)
		}
		m.compare(t, b.bot(), names)
		if b.bot().KVLen() > len(m) {
			unswept++
		}
	}
	if unswept < 50 {
		t.Errorf("only %d steps had deleted keys to skip", unswept)
	}
	b.must(&KVWrite{Bot: testBot, ID: 999, Change: KVChange{Key: "b", DeletePrefix: true}})
	m.change(KVChange{Key: "b", DeletePrefix: true})
	for b.bot().Sweeping() {
		b.must(&Sweep{Bot: testBot, Step: b.bot().Sweeps, Most: 400})
	}
	m.compare(t, b.bot(), names)
	if _, kept := b.bot().kv.rankings["b/1/xp"]; kept || b.bot().KVLen() != len(m) {
		t.Errorf("%d keys take memory, want %d; the index is kept: %v", b.bot().KVLen(), len(m), kept)
	}
}

func TestDeletingAPrefixTakesBoundedSteps(t *testing.T) {
	b := setup(t)
	var changes []KVChange
	for i := range 1000 {
		changes = append(changes, KVChange{Key: fmt.Sprint("p/", i)})
	}
	remove := &KVWrite{Bot: testBot, ID: 2, Change: KVChange{Key: "p/", DeletePrefix: true}}
	b.must(&Rules{N: RulesRanges}, &KVBatch{Bot: testBot, ID: 1, Changes: changes}, remove)
	b.must(&KVWrite{Bot: testBot, ID: 3, Conditional: true, Change: KVChange{Key: "p/999"}}, remove) // a late repeat
	left := []int{b.bot().KVLen()}
	for b.bot().Sweeping() {
		b.must(&Sweep{Bot: testBot, Step: b.bot().Sweeps, Most: 300})
		left = append(left, b.bot().KVLen())
	}
	if want := []int{800, 500, 200, 1}; !slices.Equal(left, want) {
		t.Errorf("the steps left %v keys, want %v", left, want)
	}
}

func TestRangesAndPrefixesThatAreRefused(t *testing.T) {
	b := setup(t)
	b.must(&Rules{N: RulesRanges - 1}, events(1, 1, message(2, 40)))
	from, clears := done(1, "log", joe), done(1, "log", joe)
	from.Ranges = []KVRange{{From: "a", Sum: new(RangeSum).Sum()}}
	clears.Writes = []KVChange{{Key: "p/", DeletePrefix: true}}
	for _, r := range b.do(from, clears, &KVWrite{Bot: testBot, ID: 1, Change: clears.Writes[0]}) {
		if r.Code != Refused || !strings.Contains(r.Msg, "needs a newer data format (rules version 7)") {
			t.Errorf("under earlier rules: %+v", r)
		}
	}
	b.must(&Rules{N: RulesRanges}, from)
	for _, prefix := range []string{"", TimerKey("x", "a"), RankingKey("xp", 1)} {
		remove := &KVWrite{Bot: testBot, ID: 1, Change: KVChange{Key: prefix, DeletePrefix: true}}
		if r := b.do(remove)[0]; r.Code != Refused {
			t.Errorf("prefix %q: %+v", prefix, r)
		}
	}
}

// countingTree counts the items that walks visit.
type countingTree struct {
	tree[string, KVItem]
	visits *int
}

func (c countingTree) Ascend(from string, yield func(string, KVItem) bool) {
	c.tree.Ascend(from, func(key string, item KVItem) bool {
		*c.visits++
		return yield(key, item)
	})
}

func TestCommitVisitsOnlyTheRangeThatWasRead(t *testing.T) {
	kv, visits := newKVStore(), 0
	for i := range 10_000 {
		kv.write([]KVChange{{Key: fmt.Sprintf("p/%04d", i)}})
	}
	kv.items = countingTree{kv.items, &visits}
	kv.unchanged([]KVRange{{Prefix: "p/", From: "p/9990"}})
	if visits != 10 {
		t.Errorf("%d keys were visited", visits)
	}
}
