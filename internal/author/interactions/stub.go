package interactions

import (
	dgo "github.com/disgoorg/disgo/discord"

	shared "github.com/botnode/botnode/internal/events/deferral"
)

// Stub returns the edit that turns a deferral into a placeholder message, just before that message is deleted.
func Stub() dgo.MessageUpdate {
	return dgo.MessageUpdate{Content: new(shared.Stub), Flags: new(dgo.MessageFlags(shared.StubFlag))}
}
