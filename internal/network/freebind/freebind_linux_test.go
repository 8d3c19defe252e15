package freebind

import (
	"net"
	"testing"
)

func TestAMissingAddressIsBoundAsItIs(t *testing.T) {
	const missing = "192.0.2.1" // reserved for examples; nothing is sent there
	if !IsMissing(missing + ":7101") {
		t.Skip("this kernel lets every socket bind any address")
	}
	for _, addr := range []string{"127.0.0.1:7101", "0.0.0.0:7101", ":7101", ""} {
		if IsMissing(addr) {
			t.Errorf("%q is said to be missing", addr)
		}
	}
	config := net.ListenConfig{Control: Control}
	ln, err := config.Listen(t.Context(), "tcp", missing+":0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = ln.Close() }()
	if host, _, _ := net.SplitHostPort(ln.Addr().String()); host != missing {
		t.Errorf("it listens on %s", ln.Addr())
	}
}
