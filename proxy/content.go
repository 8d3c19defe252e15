package proxy

import (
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

// guild returns the d of a GUILD_CREATE, with empty lists of presences and voice states if the session lacks their
// intents.
func (f *filter) guild(d []byte) (out []byte, same bool) {
	var patch []byte
	for _, list := range []struct {
		name   string
		intent discord.Intents
	}{{"presences", discord.IntentGuildPresences}, {"voice_states", discord.IntentGuildVoiceStates}} {
		if v := jsonscan.Get(d, list.name); !f.intents.Has(list.intent) && len(v) > len("[]") {
			patch = append(append(append(patch, ",\""...), list.name...), `":[]`...)
		}
	}
	if patch == nil {
		return d, true
	}
	patch[0] = '{'
	return jsonscan.Merge(nil, d, append(patch, '}'), nil), false
}

// blank takes the content out of a message, unless the message is the bot's own or mentions the bot.
func (f *filter) blank(message []byte) (d []byte, same bool) {
	if origin.ShowsContent(message, f.self) {
		return message, true
	}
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
			val = []byte("[]")
		}
		if len(out) > 1 {
			out = append(out, ',')
		}
		out = append(append(append(out, '"'), escapeKey(key)...), '"', ':')
		out = append(out, val...)
		return true
	})
	if err != nil {
		return []byte("{}"), false // unreadable: reveal nothing
	}
	return append(out, '}'), false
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
