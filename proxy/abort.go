package proxy

import (
	"maps"
	"slices"
)

// Abort simulates the death of the server's process: connections and requests break without notice, and
// the clients' sessions can be resumed. It exists to try out that case.
func (s *Server) Abort() {
	s.mu.Lock()
	s.closing = true
	conns := slices.Collect(maps.Keys(s.conns))
	s.mu.Unlock()
	_ = s.o.Listener.Close()
	for _, c := range conns {
		_ = c.ws.NetConn().Close()
	}
	s.serving.Wait()
	s.cancel()
	s.api.GiveUp()
	_ = s.http.Close()
	s.wg.Wait()
}
