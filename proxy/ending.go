package proxy

import "github.com/botnode/botnode/discord"

// ending is how the server ends a connection: payloads first, then the close
// frame.
type ending struct {
	code   discord.CloseCode // the code to send or, if quiet, the code received; 0 for none
	reason string            // advice to the client, sent in the close frame
	first  []byte            // a payload before the close frame, or nil
	// retract sends op 9 false instead of closing; the client may IDENTIFY again.
	retract bool
	quiet   bool      // the client is gone already
	of      *follower // the session that this applies to; nil for any
	// settled limits the ending to connections that have been sent READY or RESUMED. Some libraries give
	// up their session if the connection ends before that, so such connections wait, as in awaitServing.
	settled bool
}

// maxReason is the room in a close frame after its code (RFC 6455, 5.5).
const maxReason = 123

func closing(code discord.CloseCode, reason string) *ending {
	if len(reason) > maxReason {
		reason = reason[:maxReason-3] + "..."
	}
	return &ending{code: code, reason: reason}
}

// dropped ends a connection so that its session can be resumed. The codes 1000
// and 1001 are never sent: some libraries take them for the session's end.
func dropped(reason string) *ending { return closing(discord.CloseUnknownError, reason) }

// reconnectElsewhere sends op 7: the client is to resume at another node.
func reconnectElsewhere(reason string) *ending {
	e := dropped(reason)
	e.first = appendPayload(nil, discord.OpReconnect, "null")
	return e
}

// invalid sends op 9 false: the session can't be resumed, but the client may begin a new one.
func invalid() *ending { return &ending{retract: true} }
