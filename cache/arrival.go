package cache

import (
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// Arrival is the progress of a GUILD_CREATE or GUILD_DELETE that is so large that it is applied in steps. The zero
// value means that no such event is under way. Its numbers are part of the replicated state.
type Arrival struct {
	Stage uint8 // an arrivalStage
	At    int   // offset at which the stage's list continues
}

// arrivalStage is what an arrival's next step does.
type arrivalStage = uint8

const (
	arrivalMarks     arrivalStage = iota + 1 // members that are cached already become unverified
	arrivalClears                            // old presences are dropped
	arrivalMembers                           // the event's members are written
	arrivalPresences                         // the event's presences are written
	arrivalRest                              // the guild itself and its other lists are written
	arrivalRemoval                           // the only stage of a GUILD_DELETE
)

// longArrival is the size, in bytes, of members and presences from which a guild is applied in
// steps. That much takes about 15 ms.
const longArrival = 1 << 20

// Begin reports whether an event is a GUILD_CREATE so large that Step has to apply it in steps. Until
// the last step the guild is known but unavailable.
func (a *Arrival) Begin(of *Cache, shard, total int, name string, d, slices []byte) bool {
	if name != "GUILD_CREATE" || len(d) < longArrival || len(slices) == 0 {
		return false
	}
	c := of.by
	defer c.reset()
	e := &c.ev
	if !e.fillFromSlices(d, slices) || e.id == 0 {
		return false
	}
	size := 0
	if c.keeps(Members) {
		size += len(e.members)
	}
	if c.keeps(Presences) {
		size += len(e.presences)
	}
	if outage, _ := jsonscan.Bool(e.unavailable); outage || size < longArrival {
		return false
	}
	c.setGuildShard(e.id, guildShard{uint32(shard), uint32(total), true})
	a.Stage = arrivalMarks
	return true
}

// Step does the next step of the event that was given to Begin. The parameter most limits the members or presences that
// the step processes. Step returns true once the whole event is applied.
func (a *Arrival) Step(of *Cache, d, slices []byte, most int) (done bool) {
	c := of.by
	defer c.reset()
	e := &c.ev
	e.fillFromSlices(d, slices)
	more := false
	switch a.Stage {
	case arrivalMarks:
		c.unverify(e.id)
	case arrivalClears:
		more = e.presences != nil && c.dropSome(Presences, e.id, most)
	case arrivalMembers:
		more = a.list(e.members, most, func(val []byte) { c.listedMember(e.id, val) })
	case arrivalPresences:
		more = a.list(e.presences, most, func(val []byte) { c.listedPresence(e.id, val) })
	default:
		h, _ := c.stores.guildShards.get(key{e.id, 0}) // the shard count may have changed since
		e.shard = int(h.shard)
		e.total = int(h.total)
		e.d = e.withoutPeople()
		c.guildItself(e)
		c.replaceAll(VoiceStates, e.id, e.voiceStates)
		*a = Arrival{}
		return true
	}
	if !more {
		*a = Arrival{Stage: a.Stage + 1}
	}
	return false
}

// BeginRemoval reports whether a GUILD_DELETE removes so many members and presences that Remove has
// to do it in steps. Meanwhile the guild is known but unavailable.
func (a *Arrival) BeginRemoval(of *Cache, guild discord.Snowflake, d []byte) bool {
	c := of.by
	defer c.reset()
	e := &c.ev
	h, in := c.stores.guildShards.get(key{uint64(guild), 0})
	if !in || !e.scan(d) || e.id != uint64(guild) || !e.removed() {
		return false
	}
	size := 0
	for _, kind := range [...]Kind{Members, Presences} {
		c.tables[kind].recs.group(e.id, func(_ uint64, r rec) bool {
			size += r.text.Len() + overhead
			return size < longArrival
		})
	}
	if size < longArrival {
		return false
	}
	h.unavailable = true
	c.setGuildShard(e.id, h)
	a.Stage = arrivalRemoval
	return true
}

// Remove drops some of a guild's presences or members. Once it returns true, none is left, and the caller applies the
// GUILD_DELETE.
func (a *Arrival) Remove(of *Cache, guild discord.Snowflake, most int) (done bool) {
	defer of.by.reset()
	if of.by.dropSome(Presences, uint64(guild), most) || of.by.dropSome(Members, uint64(guild), most) {
		return false
	}
	*a = Arrival{}
	return true
}

// withoutPeople returns a GUILD_CREATE without its members and presences, so that these long lists
// aren't scanned again.
func (e *event) withoutPeople() (d []byte) {
	lists := [][]byte{e.members, e.presences}
	// Both lists are slices of e.d, so the list with the larger capacity comes first in e.d.
	slices.SortFunc(lists, func(a, b []byte) int { return cap(b) - cap(a) })
	end := 0
	for _, list := range lists {
		if list != nil {
			at := cap(e.d) - cap(list)
			d = append(append(d, e.d[end:at]...), "null"...)
			end = at + len(list)
		}
	}
	return append(d, e.d[end:]...)
}

// list passes a list's next elements to take, and reports whether some are left.
func (a *Arrival) list(list []byte, most int, take func(val []byte)) (more bool) {
	if a.At < 0 || a.At > len(list) {
		return false
	}
	a.At, _ = jsonscan.ElementsFrom(list, a.At, func(val []byte) bool {
		take(val)
		most--
		return most > 0
	})
	return a.At > 0
}

// dropSome removes a guild's objects of a kind, no more than the number in most, and reports whether some may be left.
func (c *writer) dropSome(kind Kind, guild uint64, most int) (more bool) {
	var ids []uint64
	c.tables[kind].recs.group(guild, func(id uint64, _ rec) bool {
		ids = append(ids, id)
		return len(ids) < most
	})
	for _, id := range ids {
		c.drop(kind, key{guild, id})
	}
	return len(ids) == most
}

// keeps reports whether anything of a kind is cached, or would be.
func (c *Cache) keeps(kind Kind) bool {
	t := &c.tables[kind]
	return t.policy.Mode != Off || t.recs.len() > 0
}
