package origin

import (
	"strings"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// Recipient returns the user to whom one of botnode's own timers sends a direct message, or about whom such a timer
// reports that the message was refused. It returns 0 for any other event.
func Recipient(event string, raw []byte) discord.Snowflake {
	if event != timer || !strings.HasPrefix(jsonscan.String(jsonscan.Get(raw, "name")), "botnode.") {
		return 0
	}
	return id(jsonscan.Get(jsonscan.Get(raw, "value"), "user"))
}

// Concerns reports whether an event is about a user who isn't its Origin.User, such as the target of an invite or of an
// audit log entry.
func Concerns(event string, raw []byte, user discord.Snowflake) bool {
	switch event {
	case discord.EventInviteCreate:
		return FirstID(jsonscan.Get(raw, "inviter")) == user || FirstID(jsonscan.Get(raw, "target_user")) == user
	case discord.EventGuildAuditLogEntryCreate: // the options name the member of a permission overwrite
		return id(jsonscan.Get(raw, "target_id")) == user || FirstID(jsonscan.Get(raw, "options")) == user
	}
	return Recipient(event, raw) == user
}

// ByBot reports whether a message's author is a bot. In direct messages that can only be the bot itself.
func ByBot(message []byte) bool {
	return string(jsonscan.Get(jsonscan.Get(message, "author"), "bot")) == "true"
}

// ShowsContent reports whether a bot gets the content of a guild's message even without the intent MESSAGE_CONTENT.
// That is so if the bot has written the message, or is mentioned in it (events/gateway.mdx, "Message Content Intent").
func ShowsContent(message []byte, bot discord.Snowflake) (shown bool) {
	shown = FirstID(jsonscan.Get(message, "author")) == bot
	_ = jsonscan.Elements(jsonscan.Get(message, "mentions"), func(user []byte) bool {
		shown = shown || FirstID(user) == bot
		return !shown
	})
	return shown && bot != 0
}
