package proxy

import (
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// filter decides which events a session gets. In a countedSession each event that passes takes a sequence number, which
// has to be the same on every node, whatever its version. So a change of these decisions needs a new version of the
// cluster's rules, and may apply only to sessions that are opened under it (see fsm.Counting).
type filter struct {
	shard, shards int
	intents       discord.Intents
	self          discord.Snowflake // the bot's own user
	// userShard is the bot's shard from which USER_UPDATE is taken.
	userShard uint32
	// largeThreshold is the number of members above which a guild is large. It is 0 in a resumed session, since the
	// state doesn't store it.
	largeThreshold int64
}

// owns reports whether a guild's events (for guild 0, those without a guild) go to the session's shard
// (events/gateway.mdx, "Sharding").
func (f *filter) owns(guild discord.Snowflake) bool {
	return discord.ShardOf(guild, f.shards) == f.shard
}

// passes reports whether the session gets an event. Discord's answers to requests for members never pass: they go only
// to the connection that asked.
func (f *filter) passes(e *fsm.Entry) bool {
	switch e.Type {
	case discord.EventReady, discord.EventResumed:
		return false // these belong to the bot's own sessions
	case fsm.EventTick, fsm.EventTimer, fsm.EventRepair:
		return false
	case discord.EventGuildMembersChunk, discord.EventRateLimited:
		return false // see protocol.ForRequester
	case discord.EventUserUpdate:
		// USER_UPDATE has no guild, but every session needs it to update its copy of the bot's user. So each session
		// gets exactly one, whether Discord sends it on one shard or on all (which is undocumented).
		return e.Shard.Index == f.userShard
	}
	if !f.owns(e.Guild) {
		return false
	}
	if f.intents.Has(discord.IntentGuildMembers) {
		return f.intents.Brings(e.Type, e.Guild != 0)
	}
	// Member events about the bot itself come without the intent (events/gateway.mdx, "List of Intents",
	// the notes below the list).
	switch e.Type {
	case discord.EventGuildMemberUpdate:
		return f.isSelf(jsonscan.Get(jsonscan.Get(e.Raw, "user"), "id"))
	case discord.EventThreadMembersUpdate:
		return f.intents.Has(discord.IntentGuilds) && f.joinsOrLeaves(e.Raw)
	}
	return f.intents.Brings(e.Type, e.Guild != 0)
}

// isSelf reports whether an id is the bot's own.
func (f *filter) isSelf(id []byte) bool {
	return f.self != 0 && jsonscan.ID(id) == uint64(f.self)
}

// joinsOrLeaves reports whether a THREAD_MEMBERS_UPDATE is about the bot itself.
func (f *filter) joinsOrLeaves(d []byte) (yes bool) {
	_ = jsonscan.Elements(jsonscan.Get(d, "added_members"), func(m []byte) bool {
		yes = f.isSelf(jsonscan.Get(m, "user_id"))
		return !yes
	})
	if yes {
		return true
	}
	_ = jsonscan.Elements(jsonscan.Get(d, "removed_member_ids"), func(id []byte) bool {
		yes = f.isSelf(id)
		return !yes
	})
	return yes
}
