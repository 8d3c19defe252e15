package lookahead

import (
	"bytes"
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// Changes lists the waiting events that change guilds, and chooses those that overtake the others after a Write. Its
// zero value has read nothing.
type Changes struct {
	// read is the position up to which the journal has been listed.
	read uint64
	// pruneAt is the position of the worker at which the lists are next pruned.
	pruneAt uint64
	lists   map[listKey][]*change
}

// listKey names the changes of one member, or if user is 0 those of the rest of a guild.
type listKey struct{ guild, user discord.Snowflake }

// change is an event that hasn't overtaken the others.
type change struct {
	object
	pos uint64
	// uncaches means that libraries drop the object from their caches.
	uncaches bool
	// lastNeededAt is the result of lastNeed, once wasSearched is set.
	lastNeededAt uint64
	wasSearched  bool
}

// Take returns the events after a position that a worker needs to see a Write, in the order in which to send them, and
// no more than a limit. These are the changes of the member that the Write names, and those of the guild's roles,
// channels and other lists, since objects refer to each other. Each event is returned only once.
func (c *Changes) Take(b *fsm.Bot, after uint64, w Write, limit int) (entries []*fsm.Entry) {
	c.readJournal(b, after)
	for _, key := range slices.Compact([]listKey{{w.Guild, 0}, {w.Guild, w.target}}) {
		// The changes of one object keep their order: once one of them stays in the list, all later ones stay too.
		hasEarlierChangeLeft := map[discord.Snowflake]bool{}
		c.lists[key] = slices.DeleteFunc(c.lists[key], func(waiting *change) (isOver bool) {
			e, isKept := b.Retained(waiting.pos)
			if waiting.pos <= after || !isKept || e.Blanked() {
				return true
			}
			if len(entries) >= limit || hasEarlierChangeLeft[waiting.id] || !waiting.mayOvertake(b, after, w) {
				// A change of the guild's settings holds nothing up, since the role @everyone has the guild's id too.
				hasEarlierChangeLeft[waiting.id] = waiting.kind != guildSettings
				return false
			}
			entries = append(entries, e)
			return true
		})
	}
	return entries
}

func (c *Changes) readJournal(b *fsm.Bot, after uint64) {
	if after >= c.pruneAt {
		c.prune(after)
		c.pruneAt = b.LastPos
	}
	for e := range b.RetainedFrom(max(c.read, after) + 1) {
		if !eventTypes[e.Type].kind.isPartOfGuild() {
			continue
		}
		s, isKnown := subjectOf(e)
		isOwnVoiceState := s.kind == voiceState && s.id == b.Cache().SelfID() // a voice client can't wait for its turn
		if !isKnown || isOwnVoiceState {
			continue
		}
		key := listKey{guild: e.Guild}
		if s.kind == member || s.kind == voiceState {
			key.user = s.id
		}
		isArchived := string(valueAt(e.Raw, "thread_metadata.archived")) == "true"
		uncaches := isArchived || s.effect == removes
		c.lists[key] = append(c.lists[key], &change{object: s.object, pos: e.Pos, uncaches: uncaches})
	}
	c.read = b.LastPos
}

// prune drops the changes up to a position. A worker may stay behind for ever, and never write to most members.
func (c *Changes) prune(after uint64) {
	kept := map[listKey][]*change{}
	for key, list := range c.lists {
		if list = slices.DeleteFunc(list, func(listed *change) bool { return listed.pos <= after }); len(list) > 0 {
			kept[key] = list
		}
	}
	c.lists = kept
}

// mayOvertake reports whether a change may go ahead. A removal does so only for the Write that names its object, and
// only if no waiting event needs that object: a library would drop such an event, or would cache the object again.
func (c *change) mayOvertake(b *fsm.Bot, after uint64, w Write) bool {
	// A GUILD_UPDATE has all roles, and so acts like the removal of each role that was deleted before it.
	switch {
	case c.kind == guildSettings:
		return w.editsGuild
	case !c.uncaches || (c.kind == role && w.editsGuild):
		return true
	case c.id != w.target:
		return false
	}
	if !c.wasSearched {
		c.lastNeededAt = c.lastNeed(b, after)
		c.wasSearched = true
	}
	return c.lastNeededAt <= after
}

// lastNeed returns the position of the last event between after and the change that refers to its object, or 0.
func (c *change) lastNeed(b *fsm.Bot, after uint64) (pos uint64) {
	id := []byte(`"` + c.id.String() + `"`)
	for e := range b.RetainedFrom(after + 1) {
		if e.Pos >= c.pos {
			break
		}
		reportsTheRemoval := e.Type == discord.EventGuildBanAdd || e.Type == discord.EventGuildAuditLogEntryCreate
		if e.Guild != c.guild || reportsTheRemoval || !bytes.Contains(e.Raw, id) {
			continue
		}
		if s, _ := subjectOf(e); s.id != c.id || !s.kind.isPartOfGuild() { // its own changes go ahead with it
			pos = e.Pos
		}
	}
	return pos
}
