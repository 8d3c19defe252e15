package proxy

import (
	"crypto/tls"
	"io"
	"net"
	"testing"

	"github.com/botnode/botnode/internal/certfile"
	"github.com/botnode/botnode/internal/testkit/certtest"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// TestTLS: the proxy speaks TLS, HTTP/1.1 alone, and tells its clients so.
func TestTLS(t *testing.T) {
	t.Parallel()
	certFile, keyFile := certtest.Write(t, t.TempDir(), "proxy.example", 1)
	c, err := certfile.Load(certFile, keyFile, nil)
	if err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s, err := New(Options{Listener: c.Listen(ln), TLS: true, Backend: newBed(t, bedOptions{}).nodes[0]})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	conn, err := tls.Dial("tcp", ln.Addr().String(), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2", "http/1.1"}}) //nolint:gosec // a test's certificate
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	if p := conn.ConnectionState().NegotiatedProtocol; p != "http/1.1" {
		t.Errorf("it speaks %q", p)
	}
	_, _ = io.WriteString(conn, "GET /api/v10/gateway HTTP/1.1\r\nHost: "+ln.Addr().String()+"\r\n\r\n")
	if status, text := testproc.Response(t, conn); status != 200 || text != `{"url":"wss://`+ln.Addr().String()+`"}` {
		t.Errorf("%d %s", status, text)
	}
	if _, err := tls.Dial("tcp", ln.Addr().String(), &tls.Config{InsecureSkipVerify: true, MaxVersion: tls.VersionTLS11}); err == nil { //nolint:gosec // what is to be refused
		t.Error("it speaks TLS 1.1")
	}
}
