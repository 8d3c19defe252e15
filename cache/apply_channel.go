package cache

import (
	"slices"

	"github.com/botnode/botnode/internal/events/jsonscan"
)

// channelUpdate changes a channel.
func (c *applier) channelUpdate(e *event) {
	c.changeAccess(e.guild, e.id, func() { c.channelWrite(e, overlay) })
}

// channelDelete removes a channel with its threads.
func (c *applier) channelDelete(e *event) {
	if c.ofThread(e) {
		c.threadDelete(e)
		return
	}
	for _, thread := range c.threadsOf(e.guild, []uint64{e.id}) {
		c.dropChannel(Threads, e.guild, thread)
	}
	c.dropChannel(Channels, e.guild, e.id)
}

// threadDelete removes a thread with its messages.
func (c *applier) threadDelete(e *event) {
	c.dropThread(key{e.guild, e.id})
	c.dropChannel(Threads, e.guild, e.id)
}

// dropThread removes a thread. A thread that was cached before Effects.Threads came into force may be stored as a
// channel.
func (c *applier) dropThread(k key) {
	c.drop(Threads, k)
	if c.effects.Threads {
		c.drop(Channels, k)
	}
}

// dropChannel removes a channel or thread with its messages.
func (c *applier) dropChannel(kind Kind, guild, id uint64) {
	c.drop(kind, key{guild, id})
	if c.index.messageCounts.has(key{guild, id}) {
		c.dropMessages(id)
	}
}

// dropMessages removes the messages of a channel.
func (c *applier) dropMessages(channel uint64) {
	for _, id := range c.tables[Messages].recs.ids(channel) {
		c.drop(Messages, key{channel, id})
	}
}

// threadsOf returns a guild's cached threads under these parents, sorted; nil
// parents mean all.
func (c *Cache) threadsOf(guild uint64, parents []uint64) []uint64 {
	var ids []uint64
	c.tables[Threads].recs.group(guild, func(id uint64, r rec) bool {
		if parents == nil || slices.Contains(parents, jsonscan.ID(jsonscan.Get(r.json(), "parent_id"))) {
			ids = append(ids, id)
		}
		return true
	})
	return ids
}

// channelPins notes the last pin of a channel or thread. A null or absent time
// means that nothing is pinned any more.
func (c *applier) channelPins(e *event) {
	pin := e.lastPin
	if pin == nil {
		pin = []byte("null")
	}
	patch := object("last_pin_timestamp", pin)
	c.store(Channels, key{e.guild, e.channel}, patch, amend, noFields)
	c.store(Threads, key{e.guild, e.channel}, patch, amend, noFields)
}

// channelInfo stores the volatile fields of voice channels.
func (c *applier) channelInfo(e *event) {
	_ = jsonscan.Elements(e.channels, func(val []byte) bool {
		id := idOf(val)
		c.store(Channels, key{e.guild, id}, val, amend, skipGuildID)
		return true
	})
}

// threadWrite creates or changes a thread. Archived threads aren't kept, because a new session wouldn't name them
// either, and their number has no bound.
func (c *applier) threadWrite(e *event) {
	if archived, _ := jsonscan.Bool(jsonscan.Get(e.threadMetadata, "archived")); archived {
		c.dropThread(key{e.guild, e.id})
		return
	}
	if e.id != 0 {
		c.store(Threads, key{e.guild, e.id}, e.d, overlay, skipThread)
		if c.effects.Implied && len(e.member) > len("null") {
			c.threadMember(e.guild, e.id, e.member)
		}
		c.forumPost(e)
	}
}

// forumPost makes a new thread its parent's last message if the parent is a forum or media channel,
// where threads take the place of messages.
func (c *applier) forumPost(e *event) {
	const forum, media = 15, 16
	parent := jsonscan.ID(jsonscan.Get(e.d, "parent_id"))
	if fresh, _ := jsonscan.Bool(jsonscan.Get(e.d, "newly_created")); !fresh {
		return
	}
	r, ok := c.tables[Channels].recs.get(key{e.guild, parent})
	if !ok {
		return
	}
	if typ, _ := jsonscan.Int(jsonscan.Get(r.json(), "type")); typ == forum || typ == media {
		c.setLastMessage(parent, e.id)
	}
}

// threadSync replaces the threads of the named parents, or of the guild.
func (c *applier) threadSync(e *event) {
	var parents []uint64
	if e.channelIDs != nil {
		parents = []uint64{}
		if jsonscan.Elements(e.channelIDs, func(id []byte) bool {
			parents = append(parents, jsonscan.ID(id))
			return true
		}) != nil {
			return
		}
	}
	if jsonscan.Elements(e.threads, func([]byte) bool { return true }) != nil {
		return
	}
	gone := c.threadsOf(e.guild, parents)
	_ = jsonscan.Elements(e.threads, func(val []byte) bool {
		if id := idOf(val); id != 0 {
			c.store(Threads, key{e.guild, id}, val, replace, skipThread)
			if i, ok := slices.BinarySearch(gone, id); ok {
				gone = slices.Delete(gone, i, i+1)
			}
		}
		return true
	})
	for _, id := range gone {
		c.drop(Threads, key{e.guild, id})
	}
	_ = jsonscan.Elements(e.members, func(val []byte) bool {
		c.threadMember(e.guild, idOf(val), val)
		return true
	})
}

// threadMember notes the bot's own membership of a thread.
func (c *applier) threadMember(guild, thread uint64, member []byte) {
	if !c.tables[Threads].recs.has(key{guild, thread}) {
		return
	}
	skip := skipGuildID
	if c.effects.Implied {
		skip = skipOwnMembership
	}
	member = jsonscan.Merge(nil, nil, member, skip)
	patch := object("member", member)
	c.store(Threads, key{guild, thread}, patch, amend, noFields)
}

// threadMembers stores a thread's member count and added members, and whether the bot itself is a member.
func (c *applier) threadMembers(e *event) {
	k := key{e.guild, e.id}
	if e.memberCount != nil {
		patch := object("member_count", e.memberCount)
		c.store(Threads, k, patch, amend, noFields)
	}
	self := c.ownUserID()
	_ = jsonscan.Elements(e.addedMembers, func(val []byte) bool {
		member := jsonscan.Get(val, "member")
		c.member(e.guild, jsonscan.Get(member, "user"), member, overlay)
		if c.effects.Implied && self != 0 && jsonscan.ID(jsonscan.Get(val, "user_id")) == self {
			c.threadMember(e.guild, e.id, val)
		}
		return true
	})
	_ = jsonscan.Elements(e.removedIDs, func(id []byte) bool {
		if r, ok := c.tables[Threads].recs.get(k); ok && self != 0 && jsonscan.ID(id) == self {
			asMember := r.json()
			rest := jsonscan.Merge(nil, nil, asMember, func(name []byte) bool { return string(name) == "member" })
			c.store(Threads, k, rest, replace, noFields)
			c.dropIfHidden(k, asMember, rest)
		}
		return true
	})
}
