package sim_test

import (
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// Each connection, and each answer on it, takes a round trip.
func TestRoundTrip(t *testing.T) {
	const trip = 40 * time.Millisecond
	srv := startAt(t, sim.Options{RoundTrip: trip, Latency: -1}, nil) // the relay has real sockets
	begun := time.Now()
	conn, err := net.Dial("tcp", srv.Addr())
	srv.must(err)
	defer func() { _ = conn.Close() }()
	for _, least := range []time.Duration{2 * trip, trip} { // a new connection, and the same once more
		_, _ = io.WriteString(conn, "GET /api/v10/gateway HTTP/1.1\r\nHost: x\r\n\r\n")
		status, _ := testproc.Response(t, conn)
		if took := time.Since(begun); status != http.StatusOK || took < least {
			t.Errorf("status %d after %v, want at least %v", status, took, least)
		}
		begun = time.Now()
	}
	srv.Close() // it would never return if it waited for the client
	if _, err := conn.Read(make([]byte, 1)); err == nil {
		t.Error("it answers after Close")
	}
}
