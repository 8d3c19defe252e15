package dev

import (
	"errors"
	"net"
	"testing"
)

// TestPortOutlivesItsListeners: between two runs of the node nobody else can bind the port, and a client that comes
// then is served by the next run.
func TestPortOutlivesItsListeners(t *testing.T) {
	t.Parallel()
	p, err := listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.close() }()
	first := p.listener()
	ended := make(chan error, 1)
	go func() {
		_, err := first.Accept()
		ended <- err
	}()
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; !errors.Is(err, net.ErrClosed) {
		t.Errorf("Accept after Close: %v", err)
	}
	addr := first.Addr().String()
	if other, err := listen(addr); err == nil {
		_ = other.close()
		t.Error("the port was free")
	}
	client, err := new(net.Dialer).DialContext(t.Context(), "tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = client.Close() }()
	second := p.listener()
	_ = first.Close() // a repeated Close doesn't end the next run's Accept
	conn, err := second.Accept()
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.Close()
}
