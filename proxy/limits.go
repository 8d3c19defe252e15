package proxy

import (
	"fmt"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/proxy/api"
)

// Limits returns the rows of the manual's table: what is limited, the limit, and the text of the
// refusal. The limits themselves are beside what they limit: those of connections in door.go, of
// payloads in frame.go and reader.go, of sessions in package fsm.
func Limits() [][3]string {
	return append([][3]string{
		{"gateway sessions of a client key", fmt.Sprintf("%d in use", fsm.MaxKeySessions), "sessions in use, the most"},
		{"gateway sessions of a bot's clients", fmt.Sprint(fsm.MaxClientSessions), "client sessions; those that are unused end by themselves"},
		{"a client's payload to the gateway", fmt.Sprintf("%d bytes", maxFrame), "a payload is a JSON object with op and d"},
		{"payloads of a client", fmt.Sprintf("%d in %v", maxSends, sendWindow), "payloads in"},
		{"gateway connections", fmt.Sprintf("%d; without a session %d, and %d of an address", maxConns, maxUnknown, maxUnknownPerAddr), "too many connections that have not identified"},
	}, api.Limits()...)
}
