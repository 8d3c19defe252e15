package protocol

import (
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// Interactions wait in no lane, so one guild could take all slots of a handler, and all of the processors' time. A
// guild that has many unfinished interactions is therefore "crowded". Its runs don't get the reserve of slots, and the
// dispatcher begins them only as fast as the processors have time for them.

// crowdedAbove is the most unfinished interactions that a guild may have without being crowded.
const crowdedAbove = 32

// guildKey names a guild of a bot. All direct messages count as one guild.
type guildKey struct {
	bot   string
	guild discord.Snowflake
}

// countInteraction adds n to the unfinished interactions of an entry's guild, if the entry is an interaction.
func (l *Lanes) countInteraction(e *fsm.Entry, n int) {
	if e.Type != discord.EventInteractionCreate {
		return
	}
	key := guildKey{e.Bot, e.Guild}
	l.interactions[key] += n
	if l.interactions[key] <= 0 {
		delete(l.interactions, key)
	}
}

// isCrowded reports whether an entry is an interaction of a crowded guild.
func (l *Lanes) isCrowded(e *fsm.Entry) bool {
	return e.Type == discord.EventInteractionCreate && l.interactions[guildKey{e.Bot, e.Guild}] > crowdedAbove
}
