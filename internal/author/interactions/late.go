// Package interactions knows when an interaction is too old to be answered, and drops the dead letters
// of such interactions.
package interactions

import (
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	shared "github.com/botnode/botnode/internal/events/deferral"
)

// AnswerWindow is how long Discord accepts the first answer to an interaction.
const AnswerWindow = shared.AnswerWindow

// TokenWindow is how long Discord accepts edits and follow-ups for an interaction that has been answered.
const TokenWindow = fsm.InteractionLife * time.Millisecond

// Late reports whether an entry is an interaction that is past its AnswerWindow. It uses only the nodes' clocks. If it
// compared with Discord's clock, a node whose clock is off by seconds would skip every interaction.
func Late(e *fsm.Entry, now time.Time) bool {
	return e.Type == discord.EventInteractionCreate && now.Sub(time.UnixMilli(e.At)) > AnswerWindow
}

// Expired reports whether an entry is an interaction that can't be answered even if it was deferred.
func Expired(e *fsm.Entry, now time.Time) bool {
	return e.Type == discord.EventInteractionCreate && now.Sub(time.UnixMilli(e.At)) > TokenWindow
}
