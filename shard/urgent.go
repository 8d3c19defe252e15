package shard

import (
	"strings"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/jsonscan"
)

// urgentFor is how long a person is taken to wait for the bot's response. Older events are a backlog.
const urgentFor = 10 * time.Second

// urgent reports whether a person waits for an entry to be handled. Such a turn goes before others, for a place and
// at Discord's limits. Events that come in masses, such as those of guilds and members, are never urgent.
func (m *Manager) urgent(e *fsm.Entry) bool {
	switch e.Type {
	case discord.EventInteractionCreate:
		return true
	case fsm.EventTimer:
		return string(jsonscan.Get(e.Raw, "urgent")) == "true"
	case discord.EventMessageCreate:
		// After an outage old messages have just been read. Only the id tells their age.
		id := discord.Snowflake(jsonscan.ID(jsonscan.Get(e.Raw, "id")))
		return m.o.Wall().Sub(id.Time()) < urgentFor
	}
	asks := strings.HasPrefix(e.Type, "MESSAGE_") || e.Type == discord.EventVoiceStateUpdate
	return asks && m.age(e) < urgentFor
}
