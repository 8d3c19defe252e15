package shard

import (
	"strings"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// urgentFor is how long a person is taken to wait for the bot's response. Older events are a backlog.
const urgentFor = 10 * time.Second

// urgent reports whether a person waits for an entry to be handled. Such a run goes before others, for a slot and
// at Discord's limits. Events that come in masses, such as those of guilds and members, are never urgent.
func (m *Manager) urgent(e *fsm.Entry) bool {
	switch e.Type {
	case discord.EventInteractionCreate:
		return true
	case fsm.EventTimer:
		return string(jsonscan.Get(e.Raw, "urgent")) == "true"
	case discord.EventMessageCreate:
		// After an outage, old messages have only just been read. So only the time in the id tells their age.
		return m.o.Wall().Sub(idOf(e.Raw).Time()) < urgentFor
	}
	asks := strings.HasPrefix(e.Type, "MESSAGE_") || e.Type == discord.EventVoiceStateUpdate
	return asks && m.age(e) < urgentFor
}

// idOf returns the id of a JSON object. It stops scanning as soon as it has found the id.
func idOf(obj []byte) (id discord.Snowflake) {
	_ = jsonscan.Fields(obj, func(name, val []byte) bool {
		if string(name) == "id" {
			id = discord.Snowflake(jsonscan.ID(val))
		}
		return id == 0
	})
	return id
}
