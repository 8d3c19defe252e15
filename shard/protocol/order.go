package protocol

import (
	"strings"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// Order says which events a handler is given one after the other.
type Order uint8

// The orders. Only OrderUsual lets a slow or failing run step aside. The others wait for it, since the author asked
// for that order.
const (
	// OrderUsual: interactions and timers never wait. Messages, reactions and typing are ordered by channel, other
	// events by guild. Runs of a schedule don't overlap.
	OrderUsual Order = iota
	// OrderGuild orders events by guild, or by channel if they have no guild.
	OrderGuild
	// OrderChannel orders events by channel, or by guild if they have no channel.
	OrderChannel
	// OrderUser orders events by user, or by guild if they name no user.
	OrderUser
	// OrderNone waits for nothing.
	OrderNone
	// OrderGuildApart is like OrderGuild, but has lanes of its own. It is for writes to a database, whose outage
	// mustn't hold up the handlers that have OrderGuild.
	OrderGuildApart
)

// orderKey names the queue that a run waits in. Within a queue, an event's runs begin when those of the previous event
// are over. The zero key means no ordering.
type orderKey struct {
	order Order
	id    discord.Snowflake
	// strict means that no run steps aside, and that one event's handlers also run one at a time.
	strict bool
}

// orderKeyOf returns the key of an entry for a handler with an order.
func orderKeyOf(e *fsm.Entry, o Order) orderKey {
	switch {
	case o == OrderNone:
		return orderKey{}
	case e.Type == fsm.EventTick:
		return orderKey{order: OrderUsual, id: e.Lane, strict: true}
	case e.Type == fsm.EventTimer && o == OrderUsual:
		return orderKey{}
	case o == OrderGuild, o == OrderGuildApart:
		return orderKey{order: o, id: guildOf(e), strict: true}
	case o == OrderChannel:
		if c := ChannelOf(e); c != 0 {
			return orderKey{order: o, id: c, strict: true}
		}
		return orderKey{order: OrderGuild, id: guildOf(e), strict: true}
	case o == OrderUser:
		if u := UserOf(e.Raw); u != 0 {
			return orderKey{order: o, id: u, strict: true}
		}
		return orderKey{order: OrderGuild, id: guildOf(e), strict: true}
	case e.Type == discord.EventInteractionCreate:
		return orderKey{}
	case e.Lane == e.Guild && e.Guild != 0 && ofChannel(e.Type):
		// An owner of an older version put the event into its guild's lane.
		return orderKey{order: OrderChannel, id: ChannelOf(e)}
	case ofChannel(e.Type):
		return orderKey{order: OrderChannel, id: e.Lane}
	}
	return orderKey{order: OrderGuild, id: e.Lane}
}

// ofChannel reports whether events of a type are ordered by channel.
func ofChannel(event string) bool {
	return strings.HasPrefix(event, "MESSAGE_") || event == discord.EventTypingStart
}

// guildOf returns an entry's guild, or its channel if it has no guild.
func guildOf(e *fsm.Entry) discord.Snowflake {
	if e.Guild != 0 {
		return e.Guild
	}
	return ChannelOf(e)
}

// ChannelOf returns the channel that an event is about, 0 for none.
func ChannelOf(e *fsm.Entry) discord.Snowflake {
	if strings.HasPrefix(e.Type, "CHANNEL_") || strings.HasPrefix(e.Type, "THREAD_") {
		if id := jsonscan.ID(jsonscan.Get(e.Raw, "id")); id != 0 {
			return discord.Snowflake(id)
		}
	}
	return discord.Snowflake(jsonscan.ID(jsonscan.Get(e.Raw, "channel_id")))
}

// UserOf returns the user who caused an event, or 0 if it names none.
func UserOf(raw []byte) discord.Snowflake {
	if id := jsonscan.ID(jsonscan.Get(raw, "user_id")); id != 0 {
		return discord.Snowflake(id)
	}
	for _, path := range [][]string{{"author"}, {"user"}, {"member", "user"}} {
		at := raw
		for _, name := range path {
			at = jsonscan.Get(at, name)
		}
		if id := jsonscan.ID(jsonscan.Get(at, "id")); id != 0 {
			return discord.Snowflake(id)
		}
	}
	return 0
}

// GuildAndLane returns the guild that an event belongs to, and its lane. By default, events of one
// lane are handled one after the other. If a process dies, the first event of each lane is
// suspected.
func GuildAndLane(event string, guild, id, channel uint64) (g, lane discord.Snowflake) {
	g = discord.Snowflake(guild)
	if g == 0 {
		switch event {
		case discord.EventGuildCreate, discord.EventGuildUpdate, discord.EventGuildDelete:
			g = discord.Snowflake(id)
		}
	}
	switch {
	case event == discord.EventInteractionCreate && id != 0:
		return g, discord.Snowflake(id)
	case ofChannel(event) && channel != 0, g == 0:
		return g, discord.Snowflake(channel)
	}
	return g, g
}
