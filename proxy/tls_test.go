package proxy

import (
	"crypto/tls"
	"io"
	"testing"

	"github.com/botnode/botnode/internal/network/certfile"
	"github.com/botnode/botnode/internal/testkit/certtest"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// TestTLS: the proxy speaks TLS, HTTP/1.1 alone, and tells its clients so.
func TestTLS(t *testing.T) {
	onBed(t, bedOptions{}, func(t *testing.T, b *bed) {
		certFile, keyFile := certtest.Write(t, t.TempDir(), "proxy.example", 1)
		c, err := certfile.Load(certFile, keyFile, nil)
		if err != nil {
			t.Fatal(err)
		}
		n := b.nodes[0]
		b.close()
		n.server = b.serve(Options{Listener: c.Listen(b.listener()), TLS: true, Backend: n})
		addr := n.server.Addr().String()
		config := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2", "http/1.1"}}
		conn := tls.Client(n.open(""), config)
		if err := conn.Handshake(); err != nil {
			t.Fatal(err)
		}
		if p := conn.ConnectionState().NegotiatedProtocol; p != "http/1.1" {
			t.Errorf("it speaks %q", p)
		}
		_, _ = io.WriteString(conn, "GET /api/v10/gateway HTTP/1.1\r\nHost: "+addr+"\r\n\r\n")
		if status, text := testproc.Response(t, conn); status != 200 || text != `{"url":"wss://`+addr+`"}` {
			t.Errorf("%d %s", status, text)
		}
		config = &tls.Config{InsecureSkipVerify: true, MaxVersion: tls.VersionTLS11}
		if tls.Client(n.open(""), config).Handshake() == nil {
			t.Error("it speaks TLS 1.1")
		}
	})
}
