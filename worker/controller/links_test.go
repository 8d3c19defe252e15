package controller

import (
	"testing"

	"github.com/botnode/botnode/worker/link"
)

func TestFullQueueEndsTheLink(t *testing.T) {
	isClosed := false
	p := &peer{unsent: make(chan link.Message, maxUnsent), close: func() { isClosed = true }}
	for sent := 1; sent <= 1025; sent++ {
		p.send(link.Message{Op: link.OpBeat})
		if isClosed != (sent == 1025) {
			t.Fatalf("after %d messages, the link is closed: %t", sent, isClosed)
		}
	}
}
