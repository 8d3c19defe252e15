package controller

import (
	"slices"
	"strings"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/worker/protocol"
)

// Which messages a new copy is told of. By default discord.py caches the newest 1,000, and discord.js the newest 200
// of each channel.
const (
	newestMessages  = 1000
	channelMessages = 200
	mostMessages    = 10_000
)

// history returns the retained events up to a position that put messages into a library's cache, or change them.
func (c *Copy) history(guilds *cache.Cache, upTo uint64) []*fsm.Entry {
	entries := c.messageEvents(upTo)
	cached := cachedMessages(entries)
	entries = slices.DeleteFunc(entries, func(e *fsm.Entry) bool {
		id := jsonscan.Get(e.Raw, "message_id")
		if id == nil {
			id = jsonscan.Get(e.Raw, "id")
		}
		return e.Type != discord.EventMessageDeleteBulk && !cached[jsonscan.ID(id)]
	})
	for i, e := range entries {
		entries[i] = &fsm.Entry{Type: e.Type, Guild: e.Guild, Raw: refresh(guilds, e.Guild, e.Raw)}
	}
	return entries
}

// messageEvents reads the journal in short views, so that the log isn't held up.
func (c *Copy) messageEvents(upTo uint64) (entries []*fsm.Entry) {
	for next, more := uint64(0), true; more; {
		more = false
		c.host.o.Backend.View(func(s *fsm.State) {
			b := s.Bot(c.ref.Bot)
			n := 0
			if b == nil {
				return
			}
			for e := range b.RetainedFrom(next) {
				more = n == 16*protocol.PageSize
				if more || e.Pos > upTo {
					return
				}
				n = n + 1
				next = e.Pos + 1
				if strings.HasPrefix(e.Type, "MESSAGE_") && !e.Blanked() {
					entries = append(entries, e)
				}
			}
		})
	}
	return entries
}

// cachedMessages returns the ids of the messages that a library would still have.
func cachedMessages(entries []*fsm.Entry) map[uint64]bool {
	cached := map[uint64]bool{}
	inChannel := map[uint64]int{}
	for _, e := range slices.Backward(entries) {
		if e.Type != discord.EventMessageCreate || len(cached) == mostMessages {
			continue
		}
		channel := jsonscan.ID(jsonscan.Get(e.Raw, "channel_id"))
		inChannel[channel]++
		if inChannel[channel] <= channelMessages || len(cached) < newestMessages {
			cached[jsonscan.ID(jsonscan.Get(e.Raw, "id"))] = true
		}
	}
	return cached
}

// refresh replaces the users and members in an old message or reaction by those of the cache. Libraries copy them
// into their own caches, where they would undo later changes, or bring back a member who has left.
func refresh(guilds *cache.Cache, guild discord.Snowflake, d []byte) []byte {
	user := discord.Snowflake(jsonscan.ID(jsonscan.Get(d, "user_id")))
	if author := jsonscan.Get(d, "author"); author != nil {
		user = discord.Snowflake(jsonscan.ID(jsonscan.Get(author, "id")))
	}
	return rewrite(d, func(key string, val []byte) []byte {
		switch key {
		case "author":
			return refreshUser(guilds, guild, val)
		case "member":
			return refreshMember(guilds, guild, user, val)
		case "thread":
			return nil
		case "referenced_message":
			return refresh(guilds, guild, val)
		case "mentions":
			var users []string
			_ = jsonscan.Elements(val, func(user []byte) bool {
				users = append(users, string(refreshUser(guilds, guild, user)))
				return true
			})
			return []byte("[" + strings.Join(users, ",") + "]")
		}
		return val
	})
}

func refreshUser(guilds *cache.Cache, guild discord.Snowflake, user []byte) []byte {
	id := discord.Snowflake(jsonscan.ID(jsonscan.Get(user, "id")))
	if now, ok := guilds.User(id); ok {
		user = jsonscan.Merge(nil, user, now, nil)
	}
	return rewrite(user, func(key string, val []byte) []byte {
		if key == "member" {
			return refreshMember(guilds, guild, id, val)
		}
		return val
	})
}

// refreshMember returns nil for a member who has left.
func refreshMember(guilds *cache.Cache, guild, user discord.Snowflake, member []byte) []byte {
	now, ok := guilds.MemberWithUser(guild, user)
	switch {
	case ok:
		return now
	case guilds.MembersComplete(guild):
		return nil
	}
	return member
}

// rewrite returns an object with the values that f returns, and without those for which it returns nil. It leaves
// what is no object alone.
func rewrite(object []byte, f func(key string, val []byte) []byte) []byte {
	if len(object) == 0 || object[0] != '{' {
		return object
	}
	var dropped []string
	patch := []byte{'{'}
	_ = jsonscan.Fields(object, func(key, val []byte) bool { // the journal has valid JSON
		switch now := f(string(key), val); {
		case now == nil:
			dropped = append(dropped, string(key))
		case string(now) != string(val):
			if len(patch) > 1 {
				patch = append(patch, ',')
			}
			patch = append(append(patch, `"`+string(key)+`":`...), now...)
		}
		return true
	})
	if len(dropped) > 0 {
		object = jsonscan.Merge(nil, []byte("{}"), object, func(key []byte) bool {
			return slices.Contains(dropped, string(key))
		})
	}
	if len(patch) == 1 {
		return object
	}
	return jsonscan.Merge(nil, object, append(patch, '}'), nil)
}
