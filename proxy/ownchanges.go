package proxy

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/proxy/clients"
)

// clientEventsWait bounds how long the response to a client's write waits for that client's gateway connections. They
// take a millisecond unless they are behind.
const clientEventsWait = 100 * time.Millisecond

// awaitClient returns when the connections with a client's key have been sent the events that this node has applied.
func (s *Server) awaitClient(ctx context.Context, client clients.Client) {
	ctx, cancel := context.WithTimeout(ctx, clientEventsWait)
	defer cancel()
	var lastPos uint64
	s.o.Backend.View(func(st *fsm.State) {
		if b := st.Bot(client.Bot); b != nil {
			lastPos = b.LastPos
		}
	})
	s.mu.Lock()
	conns := slices.Collect(maps.Keys(s.conns))
	s.mu.Unlock()
	for _, c := range conns {
		if hash := c.keyHash.Load(); hash != nil && *hash == client.Hash {
			_ = pause.Poll(ctx, time.Millisecond, func() bool { return c.hasSent(ctx, lastPos) })
		}
	}
}

// hasSent reports whether the connection has no event up to a position left to write. The loop answers, between two
// writes.
func (c *conn) hasSent(ctx context.Context, pos uint64) bool {
	answer := make(chan bool, 1)
	ask := func() {
		if stream := c.stream.Load(); stream != nil {
			answer <- stream.HasTaken(pos)
		} else {
			answer <- c.stored() == nil || c.stored().next > pos
		}
	}
	for questions := c.results; ; questions = nil {
		select {
		case questions <- ask:
		case hasSent := <-answer:
			return hasSent
		case <-c.loopDone:
			return true
		case <-ctx.Done():
			return false
		}
	}
}
