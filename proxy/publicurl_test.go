package proxy

import (
	"net/http"
	"testing"
)

// TestPublicURL: what an operator writes, and what clients are told.
func TestPublicURL(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{
		"": "", "wss://bots.example.org": "wss://bots.example.org", "https://bots.example.org/": "wss://bots.example.org", "HTTP://10.0.0.1:7301": "ws://10.0.0.1:7301",
		"ws://[::1]:7301": "ws://[::1]:7301",
	} {
		if got, err := PublicURL(in); err != nil || got != want {
			t.Errorf("%q: %q, %v", in, got, err)
		}
	}
	for _, in := range []string{"bots.example.org", "bots.example.org:443", "ftp://x", "wss://", "wss://u:p@x", "wss://x/discord", "wss://x?y=z", "wss://x#y", "://", "wss://a b"} {
		if got, err := PublicURL(in); err == nil {
			t.Errorf("%q: %q", in, got)
		}
	}
}

// TestGatewayURL: a client is sent to where it came, if it says that in a way
// that is an address.
func TestGatewayURL(t *testing.T) {
	onBed(t, bedOptions{}, func(t *testing.T, b *bed) {
		s := b.nodes[0].server
		for host, want := range map[string]string{
			"bots.example.org:7301": "ws://bots.example.org:7301", "[::1]:7301": "ws://[::1]:7301", "bots": "ws://bots",
			"": "ws://" + s.Addr().String(), "a/b": "ws://" + s.Addr().String(), "u@h": "ws://" + s.Addr().String(),
			"a?b": "ws://" + s.Addr().String(),
			`a"b`: "ws://" + s.Addr().String(), "a b": "ws://" + s.Addr().String(),
		} {
			if got := s.gatewayURL(&http.Request{Host: host}); got != want {
				t.Errorf("%q: %s, want %s", host, got, want)
			}
		}
		s.o.PublicURL = "wss://bots.example.org"
		if got := s.gatewayURL(&http.Request{Host: "bots"}); got != s.o.PublicURL {
			t.Errorf("with a public address: %s", got)
		}
	})
}
