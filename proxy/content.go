package proxy

import (
	"bytes"
	"slices"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/events/origin"
)

// contentless has the values that replace a message's content for an app without the MESSAGE_CONTENT
// intent (events/gateway.mdx, "Message Content Intent"). A poll is left out.
var contentless = map[string][]byte{
	"content": []byte(`""`), "embeds": []byte(`[]`), "attachments": []byte(`[]`), "components": []byte(`[]`),
}

// content returns an event's d as the session may see it with its intents. same reports that d is unchanged.
func (f *filter) content(e *fsm.Entry) (d []byte, same bool) {
	switch e.Type {
	case discord.EventMessageCreate, discord.EventMessageUpdate:
		if !f.intents.Has(discord.IntentMessageContent) && e.Guild != 0 {
			return f.blank(e.Raw)
		}
	case discord.EventAutoModerationActionExecution:
		if !f.intents.Has(discord.IntentMessageContent) {
			return jsonscan.Merge(nil, e.Raw, []byte(`{"content":"","matched_content":""}`), nil), false
		}
	case discord.EventInteractionCreate:
		return deferral.CompleteMessage(e.Raw, "message")
	case discord.EventGuildCreate:
		return f.guild(e.Raw)
	}
	return e.Raw, true
}

// guild returns the d of a GUILD_CREATE as Discord would send it to the session: large by the session's own threshold,
// and without presences if the session lacks their intent.
func (f *filter) guild(d []byte) (out []byte, same bool) {
	out = d
	if members, isCounted := jsonscan.Int(jsonscan.Get(d, "member_count")); isCounted && f.largeThreshold > 0 {
		out = cache.WithLarge(out, members > f.largeThreshold)
	}
	if !f.intents.Has(discord.IntentGuildPresences) && len(jsonscan.Get(d, "presences")) > len("[]") {
		out = jsonscan.Merge(nil, out, []byte(`{"presences":[]}`), nil)
	}
	return out, bytes.Equal(out, d)
}

// blank takes the content out of a message, unless the message is the bot's own or mentions the bot.
func (f *filter) blank(message []byte) (d []byte, same bool) {
	if origin.ShowsContent(message, f.self) {
		return message, true
	}
	return f.withoutContent(message), false
}

// withoutContent takes the content out of a message, and out of the messages that it forwards.
func (f *filter) withoutContent(message []byte) []byte {
	out := make([]byte, 0, len(message))
	out = append(out, '{')
	err := jsonscan.Fields(message, func(key, val []byte) bool {
		name := string(key)
		if name == "poll" {
			return true
		}
		if empty, ok := contentless[name]; ok {
			val = empty
		}
		if name == "referenced_message" && len(val) > 0 && val[0] == '{' {
			val, _ = f.blank(val)
		}
		if name == "message_snapshots" {
			val = jsonscan.RewriteElements(val, f.blankSnapshot)
		}
		if len(out) > 1 {
			out = append(out, ',')
		}
		out = append(append(append(out, '"'), escapeKey(key)...), '"', ':')
		out = append(out, val...)
		return true
	})
	if err != nil {
		return []byte("{}") // unreadable: reveal nothing
	}
	return append(out, '}')
}

// blankSnapshot takes the content out of a forwarded message.
func (f *filter) blankSnapshot(snapshot []byte) []byte {
	return slices.Concat([]byte(`{"message":`), f.withoutContent(jsonscan.Get(snapshot, "message")), []byte("}"))
}

// escapeKey returns a key that is safe to write as JSON. Discord's keys need no escaping, so a key that does is
// replaced.
func escapeKey(key []byte) []byte {
	for _, c := range key {
		if c < ' ' || c == '"' || c == '\\' {
			return []byte("_")
		}
	}
	return key
}
