package pages

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// sound checks what every node promises, and returns the pages below it and what they use.
func sound(t *testing.T, n *node, lo, hi *Key) (count, used int) {
	if n.leaf() {
		if n.len() == 0 || n.used() > capacity || n.long != nil && len(n.long) != n.len() {
			t.Fatalf("a page of %d rows, %d bytes and %d long values", n.len(), n.used(), len(n.long))
		}
		if lo != nil && n.key(0).less(*lo) || hi != nil && !n.key(n.len()-1).less(*hi) {
			t.Fatalf("keys from %v to %v between %v and %v", n.key(0), n.key(n.len()-1), lo, hi)
		}
		return 1, n.used()
	}
	// A deletion may add a page, where wide keys come to share one with narrow ones.
	if len(n.kids) != len(n.keys)+1 || len(n.kids) > fanout+siblings {
		t.Fatalf("%d keys, %d children", len(n.keys), len(n.kids))
	}
	for i, kid := range n.kids {
		l, h := lo, hi
		if i > 0 {
			l = &n.keys[i-1]
		}
		if i < len(n.keys) {
			h = &n.keys[i]
		}
		c, u := sound(t, kid, l, h)
		count, used = count+c, used+u
	}
	return count, used
}

// twin is a tree, and a map that is written alike.
type twin struct {
	tree  Tree
	model map[Key]string
}

func (w *twin) keys() []Key { return slices.SortedFunc(maps.Keys(w.model), Key.Compare) }

func (w *twin) set(t *testing.T, k Key, val string) {
	buf := []byte(val)
	old, had := w.tree.Set(k, text(buf))
	clear(buf) // the tree has its own copy
	if want, ok := w.model[k]; had != ok || old != want {
		t.Fatalf("Set(%v) = %q, %v; want %q, %v", k, old, had, want, ok)
	}
	w.model[k] = val
}

func (w *twin) delete(t *testing.T, k Key) {
	old, had := w.tree.Delete(k)
	if want, ok := w.model[k]; had != ok || old != want {
		t.Fatalf("Delete(%v) = %q, %v; want %q, %v", k, old, had, want, ok)
	}
	delete(w.model, k)
}

func (w *twin) compare(t *testing.T, from Key) {
	if w.tree.root != nil {
		sound(t, w.tree.root, nil, nil)
	}
	for k, want := range w.model {
		if got, ok := w.tree.Get(k); !ok || got != want {
			t.Fatalf("Get(%v) = %q, %v; want %q", k, got, ok, want)
		}
	}
	var keys []Key
	w.tree.Ascend(from, func(k Key, val string) bool {
		keys = append(keys, k)
		return val == w.model[k]
	})
	want := slices.DeleteFunc(w.keys(), func(k Key) bool { return k.less(from) })
	if !slices.Equal(keys, want) || w.tree.Len() != len(w.model) {
		t.Fatalf("%d keys from %v on, want %d; %d in all, want %d", len(keys), from, len(want), w.tree.Len(), len(w.model))
	}
}

// step writes a run of entries in one of the ways in which caches do.
func (w *twin) step(t *testing.T, r *rand.Rand, longest int) {
	value := func() string { return strings.Repeat(string(rune('a'+r.IntN(26))), r.IntN(longest+1)) }
	keys, a, b := w.keys(), 1+r.IntN(64), r.IntN(65)
	run := keys[r.IntN(len(keys)+1):]
	run = run[:r.IntN(len(run)+1)]
	switch op := r.IntN(6); {
	case op == 0:
		for _, k := range run {
			w.delete(t, k)
			w.delete(t, Key{k.A, k.B + 1})
		}
	case op == 1:
		for _, k := range run {
			w.set(t, k, value())
		}
	case op == 2 && len(keys) > 0:
		for i := range r.Uint64N(500) {
			k := Key{keys[len(keys)-1].A + 1 + i, r.Uint64() >> b}
			w.model[k] = value()
			w.tree.Append(k, w.model[k])
		}
	default:
		for range r.IntN(800) {
			w.set(t, Key{r.Uint64() >> a, r.Uint64() >> b}, value())
		}
	}
}

func TestTreeAgainstMap(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r, w := rand.New(rand.NewPCG(seed, 0)), twin{model: map[Key]string{}}
			var captures []twin
			for range 30 {
				w.step(t, r, []int{0, 8, 100, maxInline, maxInline + 100}[seed%5])
				if r.IntN(5) == 0 {
					captures = append(captures, twin{w.tree.Capture(), maps.Clone(w.model)})
				}
			}
			w.compare(t, Key{})
			keys := w.keys()
			for _, i := range r.Perm(len(keys)) {
				w.delete(t, keys[i])
			}
			for _, c := range append(captures, w) {
				c.compare(t, Key{r.Uint64() >> r.IntN(65), 0})
			}
		})
	}
}

func TestPagesStayFilled(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	for _, c := range []struct {
		name  string
		key   func(i uint64) Key
		least int // percent
	}{
		{"rising", func(i uint64) Key { return Key{i, 0} }, 97},
		{"rising in each of some groups", func(i uint64) Key { return Key{i % 16, i} }, 90},
		{"falling", func(i uint64) Key { return Key{^i, 0} }, 65},
		{"random", func(uint64) Key { return Key{r.Uint64(), r.Uint64()} }, 80},
	} {
		var tree Tree
		keys := make([]Key, 50_000)
		for i := range keys {
			keys[i] = c.key(uint64(i))
			tree.Set(keys[i], strings.Repeat("x", 40))
		}
		filled := func(when string, least int) {
			if count, used := sound(t, tree.root, nil, nil); used*100 < count*capacity*least {
				t.Errorf("%s, %s: pages are filled to %d %%, want %d", c.name, when, used*100/count/capacity, least)
			}
		}
		filled("grown", c.least)
		for _, i := range r.Perm(len(keys))[len(keys)/10:] {
			tree.Delete(keys[i])
		}
		filled("shrunk", 45)
	}
}
