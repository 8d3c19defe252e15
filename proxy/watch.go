package proxy

import (
	"context"
	"errors"
	"time"

	"github.com/botnode/botnode/internal/pause"
)

// checkEvery is how often the server checks whether this node may serve. patience is how long the node may
// be unable to before its clients are sent away.
const (
	checkEvery = pause.Beat
	patience   = 1500 * time.Millisecond
)

// watch sends the clients away while this node may not serve them.
func (s *Server) watch() {
	var since time.Time // when the node became unable to serve; zero while it can
	pause.Every(s.ctx, checkEvery, func(now time.Time) {
		switch err := s.o.Backend.Serving(); {
		case err == nil:
			since = time.Time{}
		case since.IsZero() && !errors.Is(err, ErrLeaving):
			since = now
		case now.Sub(since) >= patience: // true at once with ErrLeaving, where since stays zero
			s.askToReconnect("this node is unavailable: "+err.Error(), true)
		}
	})
}

// admits returns nil if this node may take a connection. It waits briefly, to ride out an election and to
// slow down a client that knows no other node. A client refused before the upgrade keeps its session,
// whereas libraries give theirs up if a connection ends before READY or RESUMED.
func (s *Server) admits(ctx context.Context) error {
	return poll(ctx, patience, s.o.Backend.Serving)
}

// askToReconnect tells clients to reconnect elsewhere: all of them or, if settled, those that have been sent READY or
// RESUMED.
func (s *Server) askToReconnect(reason string, settled bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		if settled && c.supervised.Load() { // its supervisor pauses it, and the cluster decides about its end
			continue
		}
		e := reconnectElsewhere(reason)
		e.settled = settled
		c.stop(e)
	}
}

// closeGrace is how long connections have to close in order when the server ends.
const closeGrace = 2 * time.Second

// endConns closes all connections in order, and by force after closeGrace.
func (s *Server) endConns() {
	s.askToReconnect("this node is shutting down; reconnect", false)
	late := time.AfterFunc(closeGrace, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		for c := range s.conns {
			_ = c.cork.Close() // unblocks reads and writes
		}
	})
	defer late.Stop()
	s.serving.Wait()
}
