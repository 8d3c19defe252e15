package botnode

import (
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/internal/origin"
)

// Origin says where an event happened, and who caused it. The ids have the type that disgo, the
// [Cache] and the REST client take. A field is 0 if the event has no such thing.
type Origin struct {
	Guild   snowflake.ID
	Channel snowflake.ID // a channel or a thread
	// User is the user who ran the command, wrote the message or reacted. In an event about a member, such as a ban, it
	// is that member.
	User snowflake.ID
}

// Origin returns the guild, channel and user of the event or interaction. A timer has the origin of
// the handler that set it. A schedule has none, and neither has a timer that a [Store] has set.
func (c *Context) Origin() Origin {
	o := origin.Of(c.entry.Type, c.entry.Raw)
	return Origin{Guild: snowflake.ID(c.entry.Guild), Channel: snowflake.ID(o.Channel), User: snowflake.ID(o.User)}
}
