package simtest

import (
	"net"
	"net/http"
	"testing"

	"github.com/botnode/botnode/internal/network/memnet"
)

// Listen listens at a free port of a host until the test ends.
func Listen(t testing.TB, host *memnet.Host) net.Listener {
	t.Helper()
	ln, err := host.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	return ln
}

// Serve serves HTTP on a host until the test ends, and returns the address.
func Serve(t testing.TB, host *memnet.Host, h http.Handler) string {
	t.Helper()
	ln := Listen(t, host)
	server := &http.Server{Handler: h}
	go func() { _ = server.Serve(ln) }() // ends with Close
	t.Cleanup(func() { _ = server.Close() })
	return ln.Addr().String()
}

// Client returns an HTTP client that dials from a host.
func Client(t testing.TB, host *memnet.Host) *http.Client {
	client := &http.Client{Transport: &http.Transport{DialContext: host.DialContext}}
	t.Cleanup(client.CloseIdleConnections)
	return client
}
