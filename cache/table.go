package cache

import "github.com/botnode/botnode/cache/internal/packed"

// overhead is what an object counts besides its own bytes. It stands for the memory that the tree and the allocator
// use. It is a constant, because real memory differs between nodes, and the effect of a bound must not.
const overhead = 64

// rec is a stored object. Its text points into its tree, and is valid only until the next write to
// that tree.
type rec struct {
	text packed.Text
	seq  uint64 // sequence number of the write that stored it
}

// json returns the object, in memory of its own.
func (r rec) json() []byte { return raw(r.text.String()) }

// dense marks the kinds of which a bot has many objects with the same fields. These kinds are stored packed: see
// package packed.
var dense = [kindCount]bool{
	Guilds: true, Members: true, Users: true, Channels: true, Threads: true, Roles: true, Emojis: true,
}

// pack appends the text of an object as it is stored.
func pack(dst []byte, kind Kind, text string) []byte {
	if dense[kind] {
		return packed.Pack(dst, raw(text))
	}
	return append(dst, text...)
}

// table holds the objects of a kind. bytes is the sum of their lengths, plus overhead for each. order lists the objects
// by their last write, for eviction. It has an entry for every object if the policy is Bounded, except during a sweep's
// walk.
type table struct {
	kind    Kind
	policy  Policy
	recs    tree[rec]
	order   tree[uint64] // {seq, key.a} -> key.b
	bytes   int64
	evicted uint64
	sweep   sweep
}

// write puts or replaces a record in the table's trees and byte count.
func (t *table) write(k key, r rec) (old rec, had bool) {
	old, had = t.recs.set(k, r)
	if had {
		t.forget(k, old)
	}
	t.bytes += int64(r.text.Len()) + overhead
	if t.policy.Mode == Bounded {
		t.order.set(key{r.seq, k.a}, k.b)
	}
	return old, had
}

// erase removes a record from the table's trees and byte count.
func (t *table) erase(k key) (old rec, had bool) {
	old, had = t.recs.remove(k)
	if had {
		t.forget(k, old)
	}
	return old, had
}

// forget takes a record out of the byte count and the order.
func (t *table) forget(k key, old rec) {
	t.bytes -= int64(old.text.Len()) + overhead
	if t.policy.Mode == Bounded {
		t.order.remove(key{old.seq, k.a})
	}
}

// oldest returns the key of the object whose last write is the longest ago.
func (t *table) oldest() key {
	k, id, _ := t.order.first(key{})
	return key{k.b, id}
}

// reorder builds the write order of a restored table. Sorting first is many times faster than a
// million inserts in random order.
func (t *table) reorder() {
	t.order = tree[uint64]{}
	if t.policy.Mode != Bounded {
		return
	}
	type write struct {
		at key
		id uint64
	}
	writes := make([]write, 0, t.recs.len())
	t.recs.ascend(key{}, func(k key, r rec) bool {
		writes = append(writes, write{key{r.seq, k.a}, k.b})
		return true
	})
	writes = sortStable(writes, func(w write) uint64 { return w.at.a })
	for i, w := range writes {
		if i+1 == len(writes) || writes[i+1].at != w.at { // a damaged snapshot may repeat a write number
			t.order.add(w.at, w.id)
		}
	}
}
