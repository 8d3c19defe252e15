package cache

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"sync"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// optionalFields names the field of a kind that Discord leaves out when it no longer applies. Other fields that only
// the cached object has are taken for those that only events have.
var optionalFields = [kindCount]string{Threads: "member", VoiceStates: "self_stream"}

// listChanges is how a guild's cached objects of one kind differ from the fresh ones.
type listChanges struct {
	created, updated [][]byte // the fresh objects
	deleted          [][]byte // the cached objects
}

func (l *listChanges) isEmpty() bool { return len(l.created)+len(l.updated)+len(l.deleted) == 0 }

// compare compares the guild's objects of a kind.
func (f *repairFinder) compare(kind Kind) (changes listChanges) {
	if f.cached.tables[kind].policy.Mode == Off {
		return changes
	}
	f.each(f.fresh, kind, func(k key, r rec) {
		f.Compared++
		old, isCached := f.cached.tables[kind].recs.get(k)
		if isCached && old.text == r.text && f.isCompletedAlike(kind, k.b) {
			return // as most are. Unpacking them all would make so much garbage that the heap doubled.
		}
		fresh := f.fresh.wholeObject(kind, k, r)
		if !isCached {
			changes.created = append(changes.created, fresh)
			return
		}
		cached := f.cached.wholeObject(kind, k, old)
		optional := optionalFields[kind]
		switch {
		case optional != "" && jsonscan.Get(cached, optional) != nil && jsonscan.Get(fresh, optional) == nil:
			changes.deleted = append(changes.deleted, cached) // an update wouldn't remove the field
			changes.created = append(changes.created, fresh)
		case !hasFields(cached, fresh, noFields):
			changes.updated = append(changes.updated, fresh)
		}
	})
	isListedWhole := sync.OnceValue(func() bool { return f.isListedWhole(kind) })
	f.each(f.cached, kind, func(k key, r rec) {
		if f.fresh.tables[kind].recs.has(k) {
			return
		}
		f.Compared++
		if isListedWhole() {
			changes.deleted = append(changes.deleted, f.cached.wholeObject(kind, k, r))
		}
	})
	return changes
}

// isCompletedAlike reports whether both caches store the same bytes for what Cache.completed adds to an object.
func (f *repairFinder) isCompletedAlike(kind Kind, id uint64) bool {
	k := key{id, 0}
	switch kind {
	case Members:
		cached, _ := f.cached.tables[Users].recs.get(k)
		fresh, _ := f.fresh.tables[Users].recs.get(k)
		return cached.text == fresh.text
	case Channels, Threads:
		cached, isCached := f.cached.stores.lastMessages.get(k)
		fresh, isFresh := f.fresh.stores.lastMessages.get(k)
		return cached == fresh && isCached == isFresh
	}
	return true
}

// wholeObject returns a record of a guild in the form that Discord sends.
func (c *Cache) wholeObject(kind Kind, k key, r rec) []byte {
	return c.completed(kind, k.b, withGuildID(kind, k.a, r.json()))
}

// isListedWhole reports whether Discord has listed all of the guild's objects of a kind.
func (f *repairFinder) isListedWhole(kind Kind) bool {
	// A larger guild comes without its presences (events/gateway-events.mdx, "Guild Create").
	const mostWithPresences = 75_000
	switch kind {
	case Members:
		return f.fresh.MembersComplete(discord.Snowflake(f.out.guild))
	case Presences:
		members, _ := jsonscan.Int(f.out.members)
		return members <= mostWithPresences
	}
	return true
}

// each walks the records of a kind that this call compares.
func (f *repairFinder) each(c *Cache, kind Kind, visit func(key, rec)) {
	var from, next uint64
	if kind == Members || kind == Presences {
		from = uint64(f.from)
		next = uint64(f.Next)
	}
	c.tables[kind].recs.ascend(key{f.out.guild, from}, func(k key, r rec) bool {
		isBeyond := k.a != f.out.guild || next != 0 && k.b >= next
		if !isBeyond {
			visit(k, r)
		}
		return !isBeyond
	})
}

// hasFields reports whether an object has each field of another with an equal value, except the fields that skip names.
// It may have further fields, which events have brought, and so may its user.
func hasFields(obj, other []byte, skip func([]byte) bool) bool {
	if bytes.Equal(obj, other) {
		return true
	}
	isEqual := true
	_ = jsonscan.Fields(other, func(name, val []byte) bool {
		own := jsonscan.Get(obj, string(name))
		switch {
		case skip(name) || bytes.Equal(own, val):
		case string(name) == "user":
			isEqual = hasFields(own, val, isUserField)
		case string(name) == "roles", string(name) == "features": // their order means nothing
			isEqual = slices.Equal(sortedElements(own), sortedElements(val))
		default:
			isEqual = equalJSON(own, val)
		}
		return isEqual
	})
	return isEqual
}

// isUserField keeps hasFields from recursing further.
func isUserField(name []byte) bool { return string(name) == "user" }

func sortedElements(list []byte) (elements []string) {
	_ = jsonscan.Elements(list, func(val []byte) bool {
		elements = append(elements, string(val))
		return true
	})
	slices.Sort(elements)
	return elements
}

// equalJSON reports whether two JSON values are equal, in whatever order their objects have their fields.
func equalJSON(a, b []byte) bool {
	var x, y any
	return json.Unmarshal(a, &x) == nil && json.Unmarshal(b, &y) == nil && reflect.DeepEqual(x, y)
}
