package interactions

import (
	dgo "github.com/disgoorg/disgo/discord"

	shared "github.com/botnode/botnode/internal/deferral"
)

// stubFlag changes nothing that users see. It tells a stub from a handler's own message with the same text.
const stubFlag = dgo.MessageFlagSuppressEmbeds

// Stub returns the edit that ends a deferral which is going to be deleted.
func Stub() dgo.MessageUpdate {
	return dgo.MessageUpdate{Content: new(shared.Stub), Flags: new(stubFlag)}
}

// IsStub reports whether a message is what Stub has made of a deferral.
func IsStub(content string, flags int) bool {
	return content == shared.Stub && dgo.MessageFlags(flags).Has(stubFlag)
}
