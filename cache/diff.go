package cache

import (
	"bufio"
	"fmt"
	"io"

	"github.com/botnode/botnode/cache/internal/packed"
	"github.com/botnode/botnode/cache/internal/pages"
)

// A difference between two caches is a list of entries as in a snapshot, followed by tagEnd. An entry's tag is a Kind,
// or tagPlain plus an index into plainTrees. An entry's write number is 0 if its key is to be removed.
const tagPlain = 0x80

// plainTree is a tree whose values are the same bytes in every process, all of one size.
type plainTree struct {
	pages *pages.Tree
	size  int
}

// plainTrees lists the stores and the index. The order is part of a difference's format.
func (c *Cache) plainTrees() []plainTree {
	s := &c.stores
	x := &c.index
	return []plainTree{
		{&s.guildShards.pages, len(guildShard{}.encode())}, {&s.unverified.pages, 0},
		{&s.chunks.pages, 8}, {&s.lastMessages.pages, 8},
		{&x.channels.pages, 8}, {&x.userGuilds.pages, 0}, {&x.messageCounts.pages, 8}, {&x.shards.pages, 8},
	}
}

// WriteDiff writes how the frozen cache c differs from a later cache, which is frozen too. Equal pairs of caches give
// equal bytes.
func (c *Cache) WriteDiff(w io.Writer, later *Cache) error {
	out := &counter{w: bufio.NewWriterSize(w, 64<<10)}
	for kind := range c.tables {
		own := &c.tables[kind].recs
		other := &later.tables[kind].recs
		own.pages.Unshared(&other.pages, func(at pages.Key, val string) {
			k := key{at.A, at.B}
			r, _ := decode[rec](val, true)
			if there, ok := other.get(k); !ok || there.seq != r.seq {
				out.entry(uint8(kind), k, r.text.String(), r.seq+1)
			}
		})
		out.removals(uint8(kind), &own.pages, &other.pages)
	}
	others := later.plainTrees()
	for i, own := range c.plainTrees() {
		tag := uint8(tagPlain + i)
		other := others[i].pages
		own.pages.Unshared(other, func(at pages.Key, val string) {
			if there, ok := other.Get(at); !ok || there != val {
				out.entry(tag, key{at.A, at.B}, val, 1)
			}
		})
		out.removals(tag, own.pages, other)
	}
	out.entry(tagSelf, key{c.sum.Hi, c.sum.Lo}, c.stores.self, c.seq)
	out.bytes([]byte{tagEnd})
	if out.err != nil {
		return out.err
	}
	return out.w.Flush()
}

// removals writes the keys that only the later tree has.
func (c *counter) removals(tag uint8, own, later *pages.Tree) {
	later.Unshared(own, func(at pages.Key, _ string) {
		if _, ok := own.Get(at); !ok {
			c.entry(tag, key{at.A, at.B}, "", 0)
		}
	})
}

// ReadDiff is the inverse of WriteDiff. The result is frozen, and shares with the later cache whatever is equal in
// both.
func ReadDiff(in *bufio.Reader, later *Cache) (*Cache, error) {
	c := later.Thaw()
	r := &reader{in: in}
	plain := c.plainTrees()
	for {
		tag, err := in.ReadByte()
		if err != nil {
			return nil, corrupt(err)
		}
		if tag == tagEnd {
			c.recountAvailable()
			return c.Freeze(), nil
		}
		var k key
		var seq, size uint64
		if err := r.numbers(&k.a, &k.b, &seq, &size); err != nil {
			return nil, err
		}
		if size > maxEntry {
			return nil, fmt.Errorf("%w: a cached object is too large", ErrCorrupt)
		}
		if r.buf, err = r.value(r.buf[:0], int(size)); err != nil {
			return nil, err
		}
		if !c.patch(plain, tag, k, string(r.buf), seq) {
			return nil, errEntry
		}
	}
}

// patch applies one entry of a difference. It returns false if the entry is invalid.
func (c *Cache) patch(plain []plainTree, tag uint8, k key, val string, seq uint64) bool {
	i := int(tag) - tagPlain
	isKind := tag < uint8(kindCount)
	isPlain := i >= 0 && i < len(plain)
	switch {
	case tag == tagSelf:
		c.stores.self = val
		c.sum = Digest{Hi: k.a, Lo: k.b}
		c.seq = seq
	case isKind && seq == 0:
		c.tables[tag].erase(k)
	case isKind && len(val) >= len("{}") && val[0] == '{':
		c.tables[tag].write(k, rec{text: packed.Text(borrow(pack(nil, Kind(tag), val))), seq: seq - 1})
	case isPlain && seq == 0:
		plain[i].pages.Delete(k.paged())
	case isPlain && len(val) == plain[i].size:
		plain[i].pages.Set(k.paged(), val)
	default:
		return false
	}
	return true
}
