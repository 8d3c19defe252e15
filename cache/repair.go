package cache

import (
	"iter"
	"slices"
	"strings"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// EventRepair is the type of an event that botnode makes itself, to correct what is cached of a guild. No listener is
// called for it. Besides guild_id, its d may have these fields, which take effect in this order:
//
//   - listed_members: the ids of the members whom Discord has listed. The other cached members become unverified.
//   - events: dispatch events as {"t": ..., "d": ...}, so that a library can correct its own cache by them.
//   - member_count: the guild's number of members.
const EventRepair = "BOTNODE_REPAIR"

// CountRepair returns the d of an EventRepair that only sets a guild's number of members.
func CountRepair(guild discord.Snowflake, members int64) []byte {
	return prependField(number("member_count", members), "guild_id", quotedID(uint64(guild)))
}

// RepairEvents walks the types and the payloads of the events inside an EventRepair.
func RepairEvents(d []byte) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		_ = jsonscan.Elements(jsonscan.Get(d, "events"), func(inner []byte) bool {
			return yield(jsonscan.String(jsonscan.Get(inner, "t")), jsonscan.Get(inner, "d"))
		})
	}
}

// RepairOfPeople returns the part of an EventRepair's d that is about the members, or the presences, or both.
func RepairOfPeople(d []byte, members, presences bool) []byte {
	events := []byte("[")
	_ = jsonscan.Elements(jsonscan.Get(d, "events"), func(inner []byte) bool {
		name := jsonscan.String(jsonscan.Get(inner, "t"))
		isOfMembers := members && strings.HasPrefix(name, "GUILD_MEMBER_")
		isOfPresences := presences && name == "PRESENCE_UPDATE"
		if isOfMembers || isOfPresences {
			events = appendElement(events, inner)
		}
		return true
	})
	isLeftOut := func(name []byte) bool {
		isOfMembers := string(name) == "listed_members" || string(name) == "member_count"
		return string(name) == "events" || isOfMembers && !members
	}
	return jsonscan.Merge(nil, object("events", append(events, ']')), d, isLeftOut)
}

// effectOf returns the effect of a type of event. That of EventRepair can't be in the table, since it uses the table.
func effectOf(name string) (eff effect, exists bool) {
	if name == EventRepair {
		return effect{guild: true, apply: (*applier).repair}, true
	}
	eff, exists = effects[name]
	return eff, exists
}

// repair applies an EventRepair.
func (c *applier) repair(e *event) {
	if listed := jsonscan.Get(e.d, "listed_members"); listed != nil {
		c.unverify(e.guild)
		_ = jsonscan.Elements(listed, func(id []byte) bool {
			c.markVerified(key{e.guild, jsonscan.ID(id)})
			return true
		})
	}
	// The events name every change, and the states between them never existed. So they imply nothing.
	implied := c.effects.Implied
	c.effects.Implied = false
	for name, d := range RepairEvents(e.d) {
		inner := event{shard: e.shard, total: e.total}
		if eff, exists := effects[name]; exists && inner.scan(d) && eff.appliesTo(c.Cache, &inner) {
			eff.apply(c, &inner)
		}
	}
	c.effects.Implied = implied
	if members, isNumber := jsonscan.Int(e.memberCount); isNumber {
		c.store(Guilds, key{e.guild, 0}, number("member_count", members), amend, noFields)
	}
}

// repairBytes is the size from which the events of a repair go into a further EventRepair. Applying one then takes a
// few milliseconds.
const repairBytes = 128 << 10

// repairWriter collects the payloads of one guild's EventRepair events.
type repairWriter struct {
	guild    uint64
	members  []byte // the guild's number of members, or nil if it isn't known
	payloads [][]byte
	events   []byte // a JSON array without its closing bracket; nil while it would be empty
}

// addField adds a payload with a field. Each payload also has the number of members, which a removal would lower.
func (w *repairWriter) addField(name string, val []byte) {
	d := object(name, val)
	if w.members != nil {
		d = prependField(d, "member_count", string(w.members))
	}
	w.payloads = append(w.payloads, prependField(d, "guild_id", quotedID(w.guild)))
}

// addEvent adds an event, and gives its payload the guild's id.
func (w *repairWriter) addEvent(name string, d []byte) {
	if w.events == nil {
		w.events = []byte("[")
	}
	d = jsonscan.Merge(nil, d, object("guild_id", []byte(quotedID(w.guild))), nil)
	w.events = appendElement(w.events, slices.Concat([]byte(`{"t":"`+name+`","d":`), d, []byte("}")))
	if len(w.events) >= repairBytes {
		w.flush()
	}
}

// flush ends the payload that has the last events.
func (w *repairWriter) flush() {
	if w.events != nil {
		w.addField("events", append(w.events, ']'))
		w.events = nil
	}
}
