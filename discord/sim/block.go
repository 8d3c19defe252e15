package sim

import (
	"io"
	"net"
	"net/http"
	"strings"
)

// ipOf returns the IP address of a connection's remote end.
func ipOf(remote string) string {
	ip, _, _ := net.SplitHostPort(remote)
	return ip
}

// block begins or ends the fault "block". The caller holds the lock.
func (f *faults) block(x Fault) {
	if !x.On {
		delete(f.blocks, x.Address)
		return
	}
	if f.blocks == nil {
		f.blocks = map[string]Fault{}
	}
	f.blocks[x.Address] = x
}

// cutBlocked ends the gateway connections that a fault "block" concerns.
func (s *Server) cutBlocked(x Fault) {
	s.eachConn(nil, func(c *conn) {
		if x.On && !x.APIOnly && ipOf(c.remote) == x.Address {
			c.cut()
		}
	})
}

// refuseBlocked answers a request from a blocked address as the proxy in front of Discord does, and reports whether it
// has done so.
func (s *Server) refuseBlocked(w http.ResponseWriter, r *http.Request) bool {
	s.faults.mu.Lock()
	x, isBlocked := s.faults.blocks[ipOf(r.RemoteAddr)]
	s.faults.mu.Unlock()
	isSpared := x.APIOnly && !strings.HasPrefix(r.URL.Path, "/api/")
	if !isBlocked || isSpared || strings.HasPrefix(r.URL.Path, "/_sim/") {
		return false
	}
	if x.Status == 0 {
		panic(http.ErrAbortHandler)
	}
	w.Header().Set("Content-Type", "text/html")
	w.WriteHeader(x.Status)
	_, _ = io.WriteString(w, "<!doctype html><title>This address is blocked</title>")
	return true
}
