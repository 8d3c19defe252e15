package cache

import "github.com/botnode/botnode/internal/events/jsonscan"

// Effects are the optional changes to the caches that newer rules have introduced. The rules are the version of the
// state machine's behaviour, which all nodes raise at the same log entry. The caller sets the effects with Follow
// before each event. A new cache has none.
//
// A new effect gets a field here and the next number in fsm/rules.go (raise KnownRules), and is switched on in
// fsm/events.go.
type Effects struct {
	// Threads means that a channel event about a thread changes the thread. Without this effect the thread becomes a
	// channel.
	Threads bool
	// Bans means that GUILD_BAN_ADD drops the member, since no GUILD_MEMBER_REMOVE follows.
	Bans bool
	// Obfuscation means that a channel that becomes obfuscated, or ceases to be, keeps nothing of what was cached.
	Obfuscation bool
	// Implied means that an event also makes the changes for which Discord sends no event of their own: see implied.go.
	Implied bool
	// WholeBefore means that Before returns objects with their guild_id, a channel with the threads that its update
	// may hide, and also lists of emojis and stickers.
	WholeBefore bool
	// Venues means that a channel's deletion also removes the scheduled events that were to take place in it.
	Venues bool
}

// NewestEffects returns all effects.
func NewestEffects() Effects {
	return Effects{Threads: true, Bans: true, Obfuscation: true, Implied: true, WholeBefore: true, Venues: true}
}

// Follow sets the effects of the events to come.
func (c *Cache) Follow(e Effects) { c.by.effects = e }

// ofThread reports whether a channel event is about a thread. The event's type field decides that or, if there is none,
// what is cached.
func (c *applier) ofThread(e *event) bool {
	const firstThreadType, lastThreadType = 10, 12
	if !c.effects.Threads {
		return false
	}
	if typ, ok := jsonscan.Int(jsonscan.Get(e.d, "type")); ok {
		return firstThreadType <= typ && typ <= lastThreadType
	}
	return c.tables[Threads].recs.has(key{e.guild, e.id})
}

// channelWrite creates or changes a channel, or the thread that the event is about.
func (c *applier) channelWrite(e *event, m writeMode) {
	if c.ofThread(e) {
		c.threadWrite(e)
		return
	}
	if c.effects.Obfuscation {
		if obfuscated(e.d) {
			c.channelDelete(e) // no event will tell what becomes of its threads and messages
		} else if old, had := c.tables[Channels].recs.get(key{e.guild, e.id}); had && obfuscated(old.json()) {
			m = replace
		}
	}
	c.ownID(Channels, e, m)
}

// obfuscated reports whether a channel has the flag by which Discord marks one that the bot can't view. Its name and
// overwrites are then placeholders, and other fields are missing.
func obfuscated(channel []byte) bool {
	flags, _ := jsonscan.Int(jsonscan.Get(channel, "flags"))
	return flags&(1<<17) != 0
}

// banAdd updates the banned user. If a GUILD_MEMBER_REMOVE will follow, the member stays until then, so that the
// handlers of that event can see who has left.
func (c *applier) banAdd(e *event) {
	c.user(e.user, amend)
	if id := idOf(e.user); id != 0 && c.effects.Bans {
		c.dropMember(key{e.guild, id})
	}
}
