package botnode

import (
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/jsonscan"
)

// Invited reports whether the event is the GUILD_CREATE of a guild that the bot was just added to, or was added to
// while it was offline. It is false when Discord sends a guild again, after an outage or in a new session, and for the
// guilds that the bot was in when its cluster first connected. Each attempt at an event gets the same answer.
//
// The counterpart of an invitation is a GUILD_DELETE whose Unavailable is false: the bot was removed from the guild,
// perhaps while it was offline.
func (c *Context) Invited() bool {
	if c.entry.Join != fsm.JoinUnknown || c.entry.Type != discord.EventGuildCreate {
		return c.entry.Join == fsm.JoinNew
	}
	// While a node of an older version is in the cluster, the state doesn't record joins. So go by the time of joining.
	joined, err := time.Parse(time.RFC3339, jsonscan.String(jsonscan.Get(c.entry.Raw, "joined_at")))
	return err == nil && time.UnixMilli(c.entry.At).Sub(joined) <= time.Minute
}
