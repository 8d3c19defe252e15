package proxy

import (
	"context"
	"errors"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
)

const (
	// checkEvery is how often the server checks whether this node may serve clients.
	checkEvery = pause.Beat
	// maxUnavailable is how long the node may be unable to serve before its clients are sent away.
	maxUnavailable = 1500 * time.Millisecond
)

// watch tells the clients to reconnect elsewhere while this node may not serve them.
func (s *Server) watch() {
	var since time.Time // when the node became unable to serve; zero while it can
	pause.Every(s.ctx, checkEvery, func(now time.Time) {
		switch err := s.o.Backend.Serving(); {
		case err == nil:
			since = time.Time{}
		case since.IsZero() && !errors.Is(err, ErrLeaving):
			since = now
		case now.Sub(since) >= maxUnavailable: // true at once with ErrLeaving, where since stays zero
			s.askToReconnect("this node is unavailable: "+err.Error(), true)
		}
	})
}

// admits returns nil if this node may take a connection. It waits briefly before it refuses, to outlast an election and
// to slow down a client that knows no other node. The check comes before the upgrade, because a client that is refused
// there keeps its session, whereas libraries give theirs up if a connection ends before READY or RESUMED.
func (s *Server) admits(ctx context.Context) error {
	return poll(ctx, maxUnavailable, s.o.Backend.Serving)
}

// askToReconnect tells clients to reconnect elsewhere. With onlyEstablished, it leaves out those that haven't been sent
// READY or RESUMED, and workers.
func (s *Server) askToReconnect(reason string, onlyEstablished bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		if onlyEstablished && c.supervised.Load() {
			continue // the worker's supervisor pauses it, and the cluster decides whether it has to end
		}
		e := reconnectElsewhere(reason)
		e.onlyIfEstablished = onlyEstablished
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
