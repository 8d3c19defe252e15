package fsm

import (
	"bytes"
	"slices"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/events/origin"
)

// Subject says whose data is erased: either a user's or a guild's. The other field is 0.
type Subject struct{ User, Guild discord.Snowflake }

// blankPayload is the Raw of a blanked entry.
const blankPayload = `{"forgotten":true}`

// Blanked reports whether the event's data was erased. The position, type and guild of a blanked event are unchanged,
// so that the proxy's sessions count the event as before.
func (e *Entry) Blanked() bool { return string(e.Raw) == blankPayload }

// maxQuoteDepth bounds how deep the search for messages goes into a payload's JSON. The deepest message that Discord
// sends is at depth 5: an interaction has a resolved message, which has the message that it replies to.
const maxQuoteDepth = 8

// matcher finds what is to be erased: the data of its Subject or, if the Subject is zero, whatever is older than the
// time in before.
type matcher struct {
	Subject
	before int64        // Unix milliseconds
	cache  *cache.Cache // tells the bot's own user, and the guild of a channel
	names  bool         // the subject is a user, and RulesEraseNames hold
}

// matchesEntry reports whether a whole event is to be erased.
func (m *matcher) matchesEntry(e *Entry) bool {
	switch {
	case m.Guild != 0:
		return e.Guild == m.Guild
	case m.User == 0:
		return e.At < m.before
	case e.Type == discord.EventMessageUpdate && m.matchesMessage(e.Before): // the update may lack the author
		return true
	}
	if !m.mayHave(e.Raw) {
		return false
	}
	if origin.Of(e.Type, e.Raw).User == m.User {
		return true
	}
	return m.names && origin.Concerns(e.Type, e.Raw, m.User)
}

func idIn(obj []byte, key string) discord.Snowflake {
	return discord.Snowflake(jsonscan.ID(jsonscan.Get(obj, key)))
}

// mayHave is a quick test whether a payload may concern the user. It rules out most payloads.
func (m *matcher) mayHave(d []byte) bool {
	return m.User == 0 || bytes.Contains(d, []byte(m.User.String()))
}

// matchesMessage reports whether an object is a message that is to be erased.
func (m *matcher) matchesMessage(obj []byte) bool {
	author := jsonscan.Get(obj, "author")
	switch {
	case author == nil || jsonscan.Get(obj, "channel_id") == nil: // an embed has an author, too
		return false
	case m.User != 0:
		return idIn(author, "id") == m.User
	case m.Guild != 0:
		guild, _ := m.cache.ChannelGuild(idIn(obj, "channel_id")) // REST's messages name no guild
		return guild == m.Guild || idIn(obj, "guild_id") == m.Guild
	}
	return idIn(obj, "id").Time().UnixMilli() < m.before
}

// blankMessages returns a JSON value in which the messages to be erased are emptied, and the erased user has no names.
func (m *matcher) blankMessages(val []byte, depth int) []byte {
	if depth > maxQuoteDepth || !m.mayHave(val) {
		return val
	}
	if !m.names && !bytes.Contains(val, []byte(`"author"`)) { // the value holds no message
		return val
	}
	if m.matchesMessage(val) {
		return emptyMessage(val)
	}
	if m.names {
		val = m.withoutNames(val)
	}
	var parts [][]byte
	changed := false
	add := func(name, part []byte) bool {
		edited := m.blankMessages(part, depth+1)
		changed = changed || !bytes.Equal(edited, part)
		parts = append(parts, slices.Concat(name, edited))
		return true
	}
	brackets := []byte("[]")
	if val[0] == '[' {
		_ = jsonscan.Elements(val, func(part []byte) bool { return add(nil, part) })
	} else {
		brackets = []byte("{}")
		_ = jsonscan.Fields(val, func(key, part []byte) bool {
			return add(append(quoteJSON(string(key)), ':'), part)
		})
	}
	if !changed {
		return val
	}
	return slices.Concat(brackets[:1], bytes.Join(parts, []byte(",")), brackets[1:])
}

// emptyMessage returns a message without its content and author. It has the fields that libraries require.
func emptyMessage(message []byte) []byte {
	const empty = `{"author":{"id":"0","username":"","discriminator":"0000","avatar":null},"content":"",` +
		`"embeds":[],"attachments":[],"mentions":[],"mention_roles":[],"mention_everyone":false,` +
		`"tts":false,"pinned":false,"edited_timestamp":null}`
	return jsonscan.Merge(nil, []byte(empty), message, func(key []byte) bool {
		return !slices.Contains([]string{"id", "channel_id", "guild_id", "type", "timestamp"}, string(key))
	})
}

// keepsPayload reports whether an event's data stays although it is the subject's.
func (m *matcher) keepsPayload(e *Entry) bool {
	switch e.Type {
	case discord.EventGuildDelete: // the event has only the id, and a client that resumes must learn of it
		return true
	case discord.EventGuildMemberUpdate, discord.EventThreadMembersUpdate:
		// These events keep their data if they name the bot itself. A proxy client's session gets and numbers such an
		// event depending on whether it names the bot, so blanking it would change the session's numbers.
		return bytes.Contains(e.Raw, []byte(m.cache.SelfID().String()))
	}
	return false
}

// erase returns a copy of an entry without the data that is to be erased, or nil if the entry has no such data.
func (m *matcher) erase(e *Entry) *Entry {
	next := *e
	switch {
	case m.matchesEntry(e):
		next.Before = nil
		if !m.keepsPayload(e) {
			next.Raw = []byte(blankPayload)
		}
	case m.User != 0:
		next.Raw = m.blankMessages(e.Raw, 0)
		next.Before = m.blankMessages(e.Before, 0)
	case m.Guild == 0:
		// In an expiry only Before can be older than the event, because it comes from the cache. What Discord quotes in
		// Raw is as new as the event.
		next.Before = m.blankMessages(e.Before, 0)
	}
	if bytes.Equal(next.Raw, e.Raw) && bytes.Equal(next.Before, e.Before) {
		return nil
	}
	return &next
}
