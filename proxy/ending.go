package proxy

import "github.com/botnode/botnode/discord"

// ending says how a gateway connection ends, or only its session.
type ending struct {
	// code is the code of the close frame: the one to send, or with clientGone the one received. It is 0 for none.
	code        discord.CloseCode
	reason      string // advice to the client, sent in the close frame
	lastPayload []byte // a payload to send before the close frame, or nil
	// keepsConnection ends only the session, with Invalid Session (op 9 false). The client may IDENTIFY again.
	keepsConnection bool
	// clientGone means that nothing more is written, not even a close frame.
	clientGone bool
	// onlyFor, unless it is nil, limits the ending to a connection that still serves this session.
	onlyFor *follower
	// onlyIfEstablished limits the ending to connections that have been sent READY or RESUMED. Some libraries give
	// up their session if the connection ends before that, so such connections wait, as in awaitServing.
	onlyIfEstablished bool
}

// maxReason is the room in a close frame after its code (RFC 6455, 5.5).
const maxReason = 123

// closing ends a connection with a close frame. A reason that doesn't fit into the frame is shortened.
func closing(code discord.CloseCode, reason string) *ending {
	if len(reason) > maxReason {
		reason = reason[:maxReason-3] + "..."
	}
	return &ending{code: code, reason: reason}
}

// dropped ends a connection so that its session can be resumed. The codes 1000
// and 1001 are never sent: some libraries take them for the session's end.
func dropped(reason string) *ending { return closing(discord.CloseUnknownError, reason) }

// reconnectElsewhere sends Reconnect (op 7) and closes the connection: the client is to resume at another node.
func reconnectElsewhere(reason string) *ending {
	e := dropped(reason)
	e.lastPayload = appendPayload(nil, discord.OpReconnect, "null")
	return e
}

// invalidSession sends Invalid Session (op 9 false): the session can't be resumed, but the client may begin a new one.
func invalidSession() *ending { return &ending{keepsConnection: true} }
