package cache

import "github.com/botnode/botnode/internal/events/jsonscan"

// messageCreate stores a message, its author and the members that it mentions. Messages outside
// guilds are cached, too.
func (c *applier) messageCreate(e *event) {
	if e.guild != 0 && !c.inGuild(e.guild) {
		return
	}
	if e.guild == 0 && ephemeral(e.d) {
		return
	}
	c.messageUsers(e)
	c.countThreadMessage(e)
	c.setLastMessage(e.channel, e.id)
	if e.id != 0 && e.channel != 0 {
		c.store(Messages, key{e.channel, e.id}, e.d, replace, noFields)
	}
}

// IsOwnMessage reports whether the bot itself is a message's author. Like ApplySliced, it takes the result of Slice,
// and may be called only by the goroutine that applies events.
func (c *Cache) IsOwnMessage(d, slices []byte) bool {
	by := c.by
	defer by.ev.clear()
	self := by.ownUserID()
	return self != 0 && by.ev.read(d, slices) && by.ev.idOfAuthor() == self
}

// ownUserID is SelfID, but parses the bot's user only after it has changed.
func (c *applier) ownUserID() uint64 {
	if c.parsedSelf != c.stores.self {
		c.parsedSelf = c.stores.self
		c.selfID = uint64(c.SelfID())
	}
	return c.selfID
}

// ephemeral reports whether a message is shown to one user only. Such messages
// aren't in their channel, and name no guild whose removal would drop them
// (developers/events/gateway-events.mdx, "Messages").
func ephemeral(message []byte) bool {
	const flag = 1 << 6
	flags, _ := jsonscan.Int(jsonscan.Get(message, "flags"))
	return flags&flag != 0
}

// messageUpdate changes a cached message. The event may be partial, so it never inserts a message.
func (c *applier) messageUpdate(e *event) {
	if e.guild != 0 && !c.inGuild(e.guild) {
		return
	}
	c.messageUsers(e)
	c.store(Messages, key{e.channel, e.id}, e.d, amend, noFields)
}

// messageUsers stores the author and the mentioned members of a message.
func (c *applier) messageUsers(e *event) {
	c.userSeen(e.guild, e.idOfAuthor(), e.author, e.member)
	if len(e.mentions) <= len("[]") {
		return
	}
	_ = jsonscan.Elements(e.mentions, func(user []byte) bool {
		c.userSeen(e.guild, idOf(user), user, jsonscan.Get(user, "member"))
		return true
	})
}

// userSeen stores a user, and the user's member if the event has one. Messages of webhooks have no member.
func (c *applier) userSeen(guild, id uint64, user, member []byte) {
	if guild == 0 || member == nil {
		c.userOf(id, user, amend)
		return
	}
	c.memberOf(guild, id, user, member, overlay)
}

// messageDeleteBulk removes messages of a channel.
func (c *applier) messageDeleteBulk(e *event) {
	_ = jsonscan.Elements(e.ids, func(id []byte) bool {
		c.messageDelete(e, jsonscan.ID(id))
		return true
	})
}

// messageDelete removes a message of the event's channel.
func (c *applier) messageDelete(e *event, message uint64) {
	c.drop(Messages, key{e.channel, message})
	c.uncountThreadMessage(e, message)
}

// setLastMessage records the last message of a cached channel or thread. Discord announces a channel's last message
// only by the message's own event (developers/events/gateway-events.mdx, "Channel Update"). The id is stored apart from
// the channel, or else every message would rewrite the channel's object. Readers splice it in.
func (c *writer) setLastMessage(channel, message uint64) {
	k := key{channel, 0}
	old, had := c.stores.lastMessages.get(k)
	if message <= old { // old is 0 if there is none
		return
	}
	if !had && !c.index.channels.has(k) {
		return
	}
	if had {
		c.unhash(tagLasts, k, encodeCount(old))
	}
	c.stores.lastMessages.set(k, message)
	c.hash(tagLasts, k, encodeCount(message))
}

// dropLastMessage forgets the last message of a channel that is dropped.
func (c *writer) dropLastMessage(channel uint64) {
	k := key{channel, 0}
	if old, had := c.stores.lastMessages.remove(k); had {
		c.unhash(tagLasts, k, encodeCount(old))
	}
}
