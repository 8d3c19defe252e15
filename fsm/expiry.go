package fsm

import (
	"strings"

	"github.com/zeebo/xxh3"
)

// due is a key and its expiry time. The key shares its bytes with the item's.
type due struct {
	at  int64
	key string
}

func (d due) before(o due) bool { return d.at < o.at || d.at == o.at && d.key < o.key }

// MaxExpire bounds the keys that one Expire removes, so that a mass expiry doesn't block the
// commands behind it.
const MaxExpire = 1000

// Expire removes expired keys.
//
// Guard: none. Now is the leader's clock, so a key may outlive its time by the interval between two
// sweeps, plus the clock skew between its writer and the leader.
type Expire struct {
	Bot string
	Now int64 // Unix milliseconds
}

// Kind implements Command.
func (*Expire) Kind() Kind { return KindExpire }

func (c *Expire) encode(w *writer) { w.string(c.Bot); w.int(c.Now) }
func (c *Expire) decode(r *reader) { c.Bot, c.Now = r.string(), r.int() }

func (c *Expire) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	for range MaxExpire {
		first, ok := b.kv.expiry.Min()
		if !ok || first.at > c.Now {
			break
		}
		b.kv.rev++
		b.kv.drop(first.key)
	}
	return Result{}
}

// NextExpiry returns when the next key expires, Unix milliseconds.
func (kv *kv) NextExpiry() (at int64, ok bool) {
	first, ok := kv.expiry.Min()
	return first.at, ok
}

// KVRange is a range of keys that a handler listed: those with the prefix, up to and including To,
// or all of them if To is empty. Sum is their RangeSum.
type KVRange struct {
	Prefix, To string
	Sum        uint64
}

// RangeSum hashes the keys and versions of a range in order. Adding, deleting or changing a key
// changes the sum.
type RangeSum struct{ w writer }

// Add takes the next key.
func (r *RangeSum) Add(key string, version uint64) {
	r.w.string(key)
	r.w.uint(version)
}

// Sum returns the sum of what was added.
func (r *RangeSum) Sum() uint64 { return xxh3.Hash(r.w.b) }

// unchanged reports whether every range is as it was listed. If not, it returns a changed range's
// prefix.
func (kv *kv) unchanged(ranges []KVRange) (prefix string, ok bool) {
	for _, rg := range ranges {
		var sum RangeSum
		kv.items.Ascend(rg.Prefix, func(key string, item KVItem) bool {
			if !strings.HasPrefix(key, rg.Prefix) || rg.To != "" && key > rg.To {
				return false
			}
			sum.Add(key, item.Version)
			return true
		})
		if sum.Sum() != rg.Sum {
			return rg.Prefix, false
		}
	}
	return "", true
}
