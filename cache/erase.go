package cache

import (
	"bytes"

	"github.com/botnode/botnode/discord"
)

// EditMessages replaces cached messages by what edit returns for each, and drops a message if edit returns nil. It
// begins at from, and the parameter most limits how many messages it edits. It returns where to go on, and whether
// there are more.
func (c *Cache) EditMessages(from Ref, most int, edit func(message []byte) []byte) (next Ref, more bool) {
	type object struct {
		k    key
		json []byte
	}
	var objects []object
	c.tables[Messages].recs.ascend(key{uint64(from.Group), uint64(from.ID)}, func(k key, r rec) bool {
		more = len(objects) >= most
		if more {
			next = Ref{Group: discord.Snowflake(k.a), ID: discord.Snowflake(k.b)}
			return false
		}
		objects = append(objects, object{k, bytes.Clone(r.json())})
		return true
	})
	for _, o := range objects {
		switch edited := edit(o.json); {
		case edited == nil:
			c.by.drop(Messages, o.k)
		case !bytes.Equal(edited, o.json):
			c.by.store(Messages, o.k, edited, replace, noFields)
		}
	}
	return next, more
}

// OldestMessage returns the lowest id of a cached message, or 0. It looks at each channel that has messages.
func (c *Cache) OldestMessage() (oldest discord.Snowflake) {
	var from key
	for {
		k, _, found := c.tables[Messages].recs.first(from)
		if !found {
			return oldest
		}
		if id := discord.Snowflake(k.b); oldest == 0 || id < oldest {
			oldest = id
		}
		from = key{k.a + 1, 0} // the next channel
		if from.a == 0 {
			return oldest // the channel had the highest possible id
		}
	}
}

// FreezeWithoutMessages is Freeze for a copy that is kept for long. The copy has no messages, because messages that
// have to be erased later couldn't be taken out of it. Its digest is still that of the whole cache.
func (c *Cache) FreezeWithoutMessages() *Cache {
	f := c.Freeze()
	f.tables[Messages] = table{kind: Messages, policy: c.tables[Messages].policy}
	f.index.messageCounts = tree[uint64]{}
	return f
}

// EraseMember drops a user's members and presences, and with the last member the user. It spares the bot itself. It
// also spares a member who is known to be in the guild still: the member is verified, and current returns true for the
// guild, which means that Discord reports when members leave it.
func (c *Cache) EraseMember(user discord.Snowflake, current func(guild discord.Snowflake) bool) {
	if user == c.SelfID() {
		return
	}
	for _, guild := range c.index.userGuilds.ids(uint64(user)) {
		if k := (key{guild, uint64(user)}); !current(discord.Snowflake(guild)) || c.stores.unverified.has(k) {
			c.by.drop(Members, k)
			c.by.drop(Presences, k)
		}
	}
}
