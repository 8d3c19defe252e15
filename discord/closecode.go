package discord

import "strconv"

// CloseCode is the status of a WebSocket close frame: the application codes of
// topics/opcodes-and-status-codes.mdx, "Gateway Close Event Codes", and the few
// of RFC 6455 that matter.
type CloseCode int

// The close codes of RFC 6455 that a gateway connection meets.
const (
	// CloseNormal, when *sent by the client*, ends the session for good (events/gateway.mdx, "Initiating a
	// Disconnect"). Never send it if the session is to be resumed. See EndsSession.
	CloseNormal CloseCode = 1000
	// CloseGoingAway, when sent by the client, ends the session as CloseNormal does.
	CloseGoingAway CloseCode = 1001
	// CloseProtocolError is a breach of the WebSocket protocol.
	CloseProtocolError CloseCode = 1002
	// CloseNoStatus stands for a close frame without a code; it is never on the wire.
	CloseNoStatus CloseCode = 1005
	// CloseAbnormal stands for a connection that ended without a close frame;
	// it is never on the wire.
	CloseAbnormal CloseCode = 1006
	// CloseTooBig means that a message was larger than the receiver accepts.
	CloseTooBig CloseCode = 1009
	// CloseInternalError means that the server has failed.
	CloseInternalError CloseCode = 1011
	// CloseServiceRestart means that the server is restarting.
	CloseServiceRestart CloseCode = 1012
)

// The close codes of Discord's gateway. 4006 is not in use.
const (
	CloseUnknownError         CloseCode = 4000
	CloseUnknownOpcode        CloseCode = 4001
	CloseDecodeError          CloseCode = 4002
	CloseNotAuthenticated     CloseCode = 4003
	CloseAuthenticationFailed CloseCode = 4004
	CloseAlreadyAuthenticated CloseCode = 4005
	CloseInvalidSeq           CloseCode = 4007
	CloseRateLimited          CloseCode = 4008
	CloseSessionTimedOut      CloseCode = 4009
	CloseInvalidShard         CloseCode = 4010
	CloseShardingRequired     CloseCode = 4011
	CloseInvalidAPIVersion    CloseCode = 4012
	CloseInvalidIntents       CloseCode = 4013
	CloseDisallowedIntents    CloseCode = 4014
)

// Verdict is what the end of a connection means for its session.
type Verdict int

// The verdicts. The zero value, VerdictResume, is the safe guess: a RESUME of a dead session only gets an op 9 in
// reply, and uses up no IDENTIFY.
const (
	// VerdictResume means that the session may still be alive: reconnect, and send RESUME.
	VerdictResume Verdict = iota
	// VerdictNewSession means that the session is gone: reconnect, and send IDENTIFY.
	VerdictNewSession
	// VerdictFatal means that reconnecting cannot help until a human changes something.
	VerdictFatal
)

// String names the verdict for logs.
func (v Verdict) String() string {
	switch v {
	case VerdictResume:
		return "resume"
	case VerdictNewSession:
		return "new session"
	case VerdictFatal:
		return "fatal"
	}
	return "verdict " + strconv.Itoa(int(v))
}

// Verdict says what a code means when it is *received from Discord*. An undocumented code gives VerdictResume. So do
// 1000 and 1001, which end a session only when the client sends them. 4001 gives VerdictNewSession, although Discord's
// table says "reconnect", because the session can never be resumed after it.
func (c CloseCode) Verdict() Verdict {
	switch c {
	case CloseAuthenticationFailed, CloseInvalidShard, CloseShardingRequired,
		CloseInvalidAPIVersion, CloseInvalidIntents, CloseDisallowedIntents:
		return VerdictFatal
	case CloseUnknownOpcode, CloseNotAuthenticated, CloseInvalidSeq, CloseSessionTimedOut:
		return VerdictNewSession
	}
	return VerdictResume
}

// EndsSession reports whether a client that *sends* this code thereby ends its session. After any other code, or a TCP
// connection that simply ends, the session can be resumed for a few minutes.
func (c CloseCode) EndsSession() bool { return c == CloseNormal || c == CloseGoingAway }

// String is the code with its meaning, such as "4004 authentication failed".
func (c CloseCode) String() string {
	n := strconv.Itoa(int(c))
	if m := c.meaning(); m != "" {
		return n + " " + m
	}
	return n
}

func (c CloseCode) meaning() string {
	switch c {
	case CloseNormal:
		return "normal closure"
	case CloseGoingAway:
		return "going away"
	case CloseProtocolError:
		return "protocol error"
	case CloseNoStatus:
		return "no status"
	case CloseAbnormal:
		return "abnormal closure"
	case CloseTooBig:
		return "message too big"
	case CloseInternalError:
		return "internal error"
	case CloseServiceRestart:
		return "service restart"
	case CloseUnknownError:
		return "unknown error"
	case CloseUnknownOpcode:
		return "unknown opcode"
	case CloseDecodeError:
		return "decode error"
	case CloseNotAuthenticated:
		return "not authenticated"
	case CloseAuthenticationFailed:
		return "authentication failed"
	case CloseAlreadyAuthenticated:
		return "already authenticated"
	case CloseInvalidSeq:
		return "invalid seq"
	case CloseRateLimited:
		return "rate limited"
	case CloseSessionTimedOut:
		return "session timed out"
	case CloseInvalidShard:
		return "invalid shard"
	case CloseShardingRequired:
		return "sharding required"
	case CloseInvalidAPIVersion:
		return "invalid api version"
	case CloseInvalidIntents:
		return "invalid intents"
	case CloseDisallowedIntents:
		return "disallowed intents"
	}
	return ""
}
