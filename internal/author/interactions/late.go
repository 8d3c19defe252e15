// Package interactions knows when an interaction is too old to be answered, and drops the dead letters
// of such interactions.
package interactions

import (
	"time"

	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	shared "github.com/botnode/botnode/internal/events/deferral"
)

// AnswerWindow is how long Discord accepts the first answer to an interaction.
const AnswerWindow = shared.AnswerWindow

// TokenWindow is how long Discord accepts edits and follow-ups for an interaction that has been answered.
const TokenWindow = fsm.InteractionLife * time.Millisecond

// Late reports whether an entry is an interaction that was read more than AnswerWindow ago. One that isn't may have
// expired all the same, since Discord replays old events after an outage.
func Late(e *fsm.Entry, now time.Time) bool {
	return e.Type == discord.EventInteractionCreate && now.Sub(time.UnixMilli(e.At)) > AnswerWindow
}

// firstYear is the year in which Discord has introduced interactions.
const firstYear = 2020

// IsMadeUp reports whether an interaction's id can't be from Discord, and so doesn't tell its age. A bot's tests may
// send such events.
func IsMadeUp(id snowflake.ID) bool { return id.Time().Year() < firstYear }

// Expired reports whether an entry is an interaction that can't be answered even if it was deferred.
func Expired(e *fsm.Entry, now time.Time) bool {
	return e.Type == discord.EventInteractionCreate && now.Sub(time.UnixMilli(e.At)) > TokenWindow
}
