package controller

import (
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// HasGuildCreateAhead reports whether the copy's backlog has a GUILD_CREATE of the guild, as after a new session or an
// outage. The guild may then have changed in ways of which no event will tell the copy.
func (s *Stream) HasGuildCreateAhead(guild discord.Snowflake) (found bool) {
	s.copy.host.viewLocked(func(state *fsm.State) {
		b := state.Bot(s.copy.ref.Bot)
		if b == nil || s.pastGuilds == nil {
			return
		}
		for e := range b.RetainedFrom(s.takenPos + 1) {
			if e.Guild == guild && e.Type == discord.EventGuildCreate {
				found = true
				return
			}
		}
	})
	return found
}
