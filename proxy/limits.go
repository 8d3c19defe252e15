package proxy

import (
	"fmt"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/proxy/api"
)

// Limits returns the rows of the manual's table: what is limited, the limit, and the text of the refusal.
// A test looks for each quoted text in the source. The limits are defined where they apply: for connections
// in door.go, for payloads in frame.go and reader.go, for sessions in package fsm.
func Limits() [][3]string {
	return append([][3]string{
		{"gateway sessions of a client key", fmt.Sprintf("%d in use", fsm.MaxKeySessions), "the key has 2500 sessions in use"},
		{"gateway sessions of a bot's clients", fmt.Sprint(fsm.MaxClientSessions), "the bot has 10000 client sessions"},
		{"a client's payload to the gateway", fmt.Sprintf("%d bytes", maxFrame), "of 4096 bytes at most"},
		{"payloads of a client", fmt.Sprintf("%d in %v", maxSends, sendWindow), "more than 120 payloads in 60 seconds"},
		{"gateway connections", fmt.Sprintf("%d; without a session %d, and %d of an address", maxConns, maxUnknown, maxUnknownPerAddr), "too many connections that have not identified"},
	}, api.Limits()...)
}
