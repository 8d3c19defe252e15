package cache

import (
	"bytes"

	"github.com/botnode/botnode/cache/internal/packed"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// noFields leaves no field of a patch out.
func noFields([]byte) bool { return false }

// writeMode says how an event's object is combined with the cached one.
type writeMode uint8

const (
	replace writeMode = iota // the event has the whole object
	overlay                  // the event has some fields, and the others stay; an absent object is inserted
	amend                    // like overlay, but an absent object is not inserted
)

// writer changes objects one at a time, and keeps the index, the digest, the write order and the
// bounds up to date.
type writer struct {
	*Cache
	old     []byte // the cached object that store compares with
	buf     []byte // for Merge
	hashed  []byte // for hash
	packed  []byte // for pack
	seen    []byte // the user of the member that is being stored, for filters
	repeats repeats
}

// store writes an object of an event, without the fields that skip names, and returns whether the object was cached
// before. The stored form is always what jsonscan.Merge writes, so equal contents are equal bytes. A write that would
// change nothing is skipped: it costs no copy and doesn't count in the order of writes. A cached object that the policy
// no longer keeps is dropped, since it would go stale.
func (c *writer) store(kind Kind, k key, obj []byte, m writeMode, skip func([]byte) bool) (had bool) {
	t := &c.tables[kind]
	if obj == nil {
		return false
	}
	if t.policy.Mode == Off {
		if t.recs.len() > 0 {
			c.discard(t, k) // the sweep hasn't come to this object yet
		}
		return false
	}
	if m != replace && c.repeats.covered(kind, k, obj) {
		return true
	}
	old, had := t.recs.get(k)
	if !had && m == amend {
		return false
	}
	c.old = old.text.Append(c.old[:0])
	if had && changesNothing(c.old, obj, m, skip) {
		if m != replace {
			c.repeats.remember(kind, k, obj)
		}
		return true
	}
	var base []byte
	if had && m != replace {
		base = c.old
	}
	c.buf = jsonscan.Merge(c.buf[:0], base, obj, skip)
	if len(c.buf) == 0 {
		return had
	}
	switch {
	case !c.admits(t, k, c.buf):
		c.discard(t, k)
	case !had || !bytes.Equal(c.old, c.buf):
		c.put(t, k, borrow(c.buf))
	}
	return had
}

// changesNothing reports whether writing obj would leave the cached object old as it is.
func changesNothing(old, obj []byte, m writeMode, skip func([]byte) bool) bool {
	if bytes.Equal(old, obj) {
		return true
	}
	return m != replace && jsonscan.Covers(old, obj, skip)
}

// put writes an object, keeps digest and index current, and evicts. It keeps no part of val.
func (c *writer) put(t *table, k key, val string) {
	c.seq++
	c.packed = pack(c.packed[:0], t.kind, val)
	old, had := t.write(k, rec{text: packed.Text(borrow(c.packed)), seq: c.seq})
	was := ""
	if had {
		c.repeats.forget(t.kind, k)
		was = old.text.String()
		c.unhash(uint8(t.kind), k, was)
	}
	c.hash(uint8(t.kind), k, val)
	if had {
		c.unlinkMessage(t.kind, k, was)
	} else {
		c.link(t.kind, k)
	}
	c.linkMessage(t.kind, k, val)
	c.evict(t)
}

// drop removes an object if it is cached.
func (c *writer) drop(kind Kind, k key) {
	t := &c.tables[kind]
	old, had := t.erase(k)
	if !had {
		return
	}
	c.repeats.forget(kind, k)
	was := old.text.String()
	c.unhash(uint8(kind), k, was)
	c.unlink(kind, k, was)
}

// evict drops the least recently written objects until the kind is within its bounds. During a
// sweep, the sweep's steps do that instead.
func (c *writer) evict(t *table) {
	for !t.sweep.active && t.exceeds() {
		c.discard(t, t.oldest())
	}
}

// link adds a new object to the index. The index must follow from the tables alone, since a restored node rebuilds it
// from them. So a channel's id may occur in only one guild, and as only one kind. If it occurs elsewhere, the older
// object is dropped.
func (c *writer) link(kind Kind, k key) {
	switch kind {
	case Channels, Threads:
		id := key{k.b, 0}
		if guild, ok := c.index.channels.get(id); ok {
			for _, other := range [...]Kind{Channels, Threads} {
				if other != kind || guild != k.a {
					c.drop(other, key{guild, k.b})
				}
			}
		}
		c.index.channels.set(id, k.a)
	case Members:
		c.index.userGuilds.set(key{k.b, k.a}, struct{}{})
	}
}

// unlink removes a dropped object from the index. A user is dropped with its last member.
func (c *writer) unlink(kind Kind, k key, val string) {
	switch kind {
	case Channels, Threads:
		c.index.channels.remove(key{k.b, 0})
		c.dropLastMessage(k.b)
	case Members:
		c.index.userGuilds.remove(key{k.b, k.a})
		c.markVerified(k)
		if !c.isMemberAnywhere(k.b) {
			c.drop(Users, key{k.b, 0})
		}
	case Messages:
		c.unlinkMessage(kind, k, val)
	}
}

// linkMessage counts a message for its guild and channel, so that the guild's messages can be found when the guild is
// removed.
func (c *writer) linkMessage(kind Kind, k key, val string) {
	if kind == Messages {
		channel := key{jsonscan.ID(jsonscan.Get(raw(val), "guild_id")), k.a}
		n, _ := c.index.messageCounts.get(channel)
		c.index.messageCounts.set(channel, n+1)
	}
}

// unlinkMessage undoes linkMessage.
func (c *writer) unlinkMessage(kind Kind, k key, val string) {
	if kind != Messages {
		return
	}
	channel := key{jsonscan.ID(jsonscan.Get(raw(val), "guild_id")), k.a}
	if n, _ := c.index.messageCounts.get(channel); n > 1 {
		c.index.messageCounts.set(channel, n-1)
	} else {
		c.index.messageCounts.remove(channel)
	}
}

// isMemberAnywhere reports whether a user is a cached member anywhere.
func (c *Cache) isMemberAnywhere(user uint64) bool { return c.index.userGuilds.hasGroup(user) }

// markVerified clears a member's unverified mark: the member was seen, or has left.
func (c *writer) markVerified(k key) {
	if c.stores.unverified.len() == 0 {
		return
	}
	if _, had := c.stores.unverified.remove(k); had {
		c.unhash(tagUnverified, k, "")
	}
}

func (c *writer) hash(tag uint8, k key, val string) {
	var h Digest
	h, c.hashed = hash(c.hashed, tag, k, val)
	c.sum.add(h)
}

func (c *writer) unhash(tag uint8, k key, val string) {
	var h Digest
	h, c.hashed = hash(c.hashed, tag, k, val)
	c.sum.sub(h)
}
