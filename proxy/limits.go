package proxy

import (
	"fmt"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/proxy/api"
)

// Limits returns the rows of the manual's table: what is limited, the limit, and the text of the refusal.
// A test looks for each quoted text in the source. The limits are defined where they apply: for connections
// in admission.go, for payloads in frame.go and reader.go, for sessions in package fsm.
func Limits() [][3]string {
	return append([][3]string{
		{
			"gateway sessions per client key",
			fmt.Sprintf("%d in use", fsm.MaxKeySessions), "limit of 2500 active sessions",
		},
		{"client gateway sessions per bot", fmt.Sprint(fsm.MaxClientSessions), "limit of 10000 proxy sessions"},
		{"size of a client's gateway payload", fmt.Sprintf("%d bytes", maxFrame), "of at most 4096 bytes"},
		{
			"gateway payloads per client",
			fmt.Sprintf("%d in %v", maxSends, sendWindow), "more than 120 payloads in 60 seconds",
		},
		{
			"gateway connections",
			fmt.Sprintf("%d in total; at most %d that haven't sent IDENTIFY yet, and %d of those per IP address",
				maxConns, maxUnknown, maxUnknownPerAddr),
			"too many connections that have not identified",
		},
	}, api.Limits()...)
}
