package fsm

import (
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// Discord sends GUILD_CREATE when the bot is invited to a guild, after an outage, and in each new session. The event
// means an invitation if the bot wasn't in the guild as far as the cache knew. But READY, or a GUILD_CREATE during an
// outage, enters a guild into the cache before the guild's data arrives. So Bot.invited remembers such guilds until
// their data has arrived.

// Join says why a GUILD_CREATE was sent. A VOICE_STATE_UPDATE has JoinNew if its member is known to have been in no
// voice channel before.
type Join uint8

// The values of Join.
const (
	JoinUnknown Join = iota // another event, or one under rules before 7
	JoinOld                 // the bot was in the guild already, or the guild is unavailable
	JoinNew                 // the bot was invited
)

// noteInvitations remembers the unknown guilds that an event names. It runs before the event changes the cache.
func (b *Bot) noteInvitations(s *State, sh *Shard, e *Event) {
	if e.Deep || !s.hasRules(rulesInvitations) {
		return
	}
	unknown := func(guild discord.Snowflake) bool {
		_, in := b.cache.Home(guild)
		return !in && guild != 0
	}
	switch {
	case e.Type == discord.EventGuildCreate && unknown(e.Guild):
		// If the cache doesn't know all guilds of the shard, only Discord's convention is left: the event of an
		// invitation has no field "unavailable".
		if sh.listed || jsonscan.Get(e.Raw, "unavailable") == nil {
			b.invited[e.Guild] = true
		}
	case e.Type == discord.EventReady && sh.listed:
		_ = jsonscan.Elements(jsonscan.Get(e.Raw, "guilds"), func(guild []byte) bool {
			if id := discord.Snowflake(jsonscan.ID(jsonscan.Get(guild, "id"))); unknown(id) {
				b.invited[id] = true
			}
			return true
		})
	}
}

// settleInvitation returns an event's Join, and forgets an invitation once its guild has arrived or is gone. It runs
// after the event has changed the cache.
func (b *Bot) settleInvitation(s *State, e *Event) Join {
	created := e.Type == discord.EventGuildCreate
	deleted := e.Type == discord.EventGuildDelete
	concernsGuild := created || deleted
	if !concernsGuild || !s.hasRules(rulesInvitations) {
		return JoinUnknown
	}
	unavailable, in := b.cache.Home(e.Guild)
	arrived := in && !unavailable && b.invited[e.Guild]
	if arrived || !in {
		delete(b.invited, e.Guild)
	}
	switch {
	case !created:
		return JoinUnknown
	case arrived:
		return JoinNew
	}
	return JoinOld
}

// listedShards returns the shards whose guilds the cache knows completely, in order.
func (b *Bot) listedShards() []*Shard {
	return slices.DeleteFunc(b.sortedShards(), func(sh *Shard) bool { return !sh.listed })
}

func (s *State) anyInvitations() bool {
	for _, b := range s.bots {
		if len(b.invited) > 0 || len(b.listedShards()) > 0 {
			return true
		}
	}
	return false
}

func (s *State) wireInvitations(x codec) {
	const unknownBot = "the saved list of newly joined guilds refers to an unknown bot"
	for b := range x.bots(s, x.uncounted(sortedValues(s.bots)), unknownBot) {
		for sh := range x.shards(b, x.counted(b.listedShards(), 2), "a saved guild list refers to an unknown shard") {
			if x.isReading() {
				sh.listed = true
			}
		}
		for guild, isInvited := range x.entries(&b.invited, 1) {
			x.uint(guild)
			*isInvited = true
		}
	}
}
