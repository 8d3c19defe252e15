package drafts

import (
	"iter"
	"math"
	"slices"

	"github.com/botnode/botnode/fsm"
)

// Range returns the keys of a range and their values, in order of keys or in reverse. It includes the writes that the
// handler had made when the loop began. It reads one key at a time, and the commit depends on the range as far as
// the loop went.
func (t *Txn) Range(r fsm.KVRange, reverse bool) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		c := t.newCursor(r, reverse)
		for {
			key, was, ok := c.step()
			if !ok {
				return
			}
			if value, err := c.own.overlay(key, was); err == nil && !yield(key, value) {
				return
			}
		}
	}
}

// cursor is the state of one loop over a range of keys. It merges three sources: the committed keys, the keys that
// other transactions are about to commit, and the handler's own writes.
type cursor struct {
	t       *Txn
	whole   fsm.KVRange
	reverse bool
	// own is a copy of the handler's writes from before the loop. A loop that saw the keys it adds might never end.
	own     writeSet
	ownKeys keySet
	last    string     // the key of the last step, "" before the first
	read    *rangeRead // what the steps so far have covered
}

func (t *Txn) newCursor(r fsm.KVRange, reverse bool) *cursor {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	c := &cursor{
		t: t, whole: r, reverse: reverse,
		own: writeSet{deletedPrefixes: slices.Clone(t.deletedPrefixes)}, ownKeys: newKeySet(),
	}
	for key, w := range t.writes {
		if r.Covers(key) {
			put(&c.own.writes, key, w)
			c.ownKeys.Insert(key)
		}
	}
	return c
}

// step advances to the next key that may exist, and returns what that key holds without the handler's writes.
func (c *cursor) step() (key string, was observed, ok bool) {
	t := c.t
	d := t.d
	d.mu.Lock()
	defer d.mu.Unlock()
	if c.last == "" && t.running && d.ensureQueued(t) {
		d.moveToBack(t)
	}
	key, committed := c.next()
	if key != "" {
		was = c.observe(key, committed)
	}
	c.last = key
	if t.running {
		c.extendRead(was)
	}
	return key, was, key != ""
}

// next returns the nearest key after c.last that is committed, has a queue or is written by the handler. It also
// returns that key's committed item. The key is empty at the end of the range.
func (c *cursor) next() (next string, committed item) {
	t := c.t
	rest := c.whole
	switch {
	case c.last != "" && c.reverse:
		rest.To = c.last
	case c.last != "":
		rest.From = c.last
	}
	t.d.state(func(b *fsm.Bot) {
		if len(t.ranges) == 0 {
			t.rev = b.KVRev()
		}
		for key, i := range b.KVWalk(rest, c.reverse) {
			if key != c.last {
				next = key
				committed = itemFrom(key, i)
				break
			}
		}
	})
	for _, set := range []keySet{t.d.index, c.ownKeys} {
		for key := range within(set, rest, c.reverse) {
			if key == c.last {
				continue
			}
			if next == "" || c.comesBefore(key, next) {
				next = key
				committed = item{}
			}
			break
		}
	}
	return next, committed
}

// comesBefore reports whether the loop reaches key a before key b.
func (c *cursor) comesBefore(a, b string) bool {
	if c.reverse {
		return a > b
	}
	return a < b
}

// observe returns what a key holds for the transaction. A key that no other transaction uses gets no queue, because a
// range may have very many keys.
func (c *cursor) observe(key string, committed item) observed {
	t := c.t
	if was, again := t.readOf(key); again {
		return was
	}
	if t.running && t.d.trackKey(t, key) {
		t.rev = math.MaxUint64 // never trust the revision: a draft can be withdrawn without a new one
		return t.baseItem(key)
	}
	return t.d.observe(committed)
}

// extendRead makes the commit depend on the range up to the last key, or on all of it at the end.
func (c *cursor) extendRead(was observed) {
	covered := c.whole
	switch {
	case c.last != "" && c.reverse:
		covered.From = c.last
	case c.last != "":
		covered.To = c.last
	}
	first := c.read == nil
	if first {
		c.read = &rangeRead{reverse: c.reverse}
		c.t.ranges = append(c.t.ranges, c.read)
	}
	c.read.KVRange = covered
	if c.last != "" {
		c.read.show(c.last, was)
	}
	if first {
		c.t.d.joinRanges(c.t)
	}
}
