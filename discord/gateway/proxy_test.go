package gateway

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// behind is a name that only the test's proxies can resolve. httptest's certificate has it.
const behind = "example.com"

// askHTTP reads a CONNECT, and grants it to joe.
func askHTTP(c net.Conn) bool {
	req, err := http.ReadRequest(bufio.NewReader(c))
	if err != nil || req.Host != behind+":443" || req.Header.Get("Proxy-Authorization") != "Basic am9lOnBAc3M=" {
		_, _ = io.WriteString(c, "HTTP/1.1 407\r\n\r\n")
		return false
	}
	_, err = io.WriteString(c, "HTTP/1.1 200 OK\r\n\r\n")
	return err == nil
}

// askSOCKS does the same by RFC 1928 and RFC 1929.
func askSOCKS(c net.Conn) bool {
	for _, step := range [][2]string{
		{"\x05\x02\x00\x02", "\x05\x02"},
		{"\x01\x03joe\x04p@ss", "\x01\x00"},
		{"\x05\x01\x00\x03\x0b" + behind + "\x01\xbb", "\x05\x00\x00\x01\x00\x00\x00\x00\x00\x00"},
	} {
		got := make([]byte, len(step[0]))
		if _, err := io.ReadFull(c, got); err != nil || string(got) != step[0] {
			return false
		}
		_, _ = io.WriteString(c, step[1])
	}
	return true
}

// startProxy starts a proxy on loopback that leads to one server, and returns its address.
func startProxy(t *testing.T, scheme string, to *httptest.Server) string {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ask := askHTTP
	switch scheme {
	case "https":
		ln = tls.NewListener(ln, to.TLS)
	case "socks5", "socks5h":
		ask = askSOCKS
	}
	var wg sync.WaitGroup
	serve := func(c net.Conn) {
		defer func() { _ = c.Close() }()
		if !ask(c) {
			return
		}
		server, err := net.Dial("tcp", to.Listener.Addr().String())
		if err != nil {
			return
		}
		wg.Go(func() { _, _ = io.Copy(c, server) })
		_, _ = io.Copy(server, c)
		_ = server.Close()
	}
	wg.Go(func() {
		for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
			wg.Go(func() { serve(c) })
		}
	})
	t.Cleanup(func() {
		_ = ln.Close()
		wg.Wait()
	})
	return ln.Addr().String()
}

// through returns options that dial nothing but a proxy, and believe the server's certificate.
func through(proxy *url.URL, server *httptest.Server) Options {
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	return Options{
		Proxy: http.ProxyURL(proxy), TLS: &tls.Config{RootCAs: roots}, HandshakeTimeout: wait.Patience,
		NetDial: func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr != proxy.Host {
				return nil, fmt.Errorf("%s isn't the proxy", addr)
			}
			return dialTCP(ctx, network, addr)
		},
	}
}

// TestProxiesServeTheGatewayAsTheyDoRequests holds the gateway to net/http, which sends the requests.
func TestProxiesServeTheGatewayAsTheyDoRequests(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if ws, err := new(websocket.Upgrader).Upgrade(w, r, nil); err == nil {
			_ = ws.WriteMessage(websocket.TextMessage, []byte("hello"))
			_ = ws.Close()
		}
	}))
	defer server.Close()
	for _, scheme := range []string{"http", "https", "socks5", "socks5h"} {
		proxy := &url.URL{Scheme: scheme, User: url.UserPassword("joe", "p@ss"), Host: startProxy(t, scheme, server)}
		o := through(proxy, server)
		requests := &http.Transport{Proxy: o.Proxy, TLSClientConfig: o.TLS, DialContext: o.NetDial,
			DisableKeepAlives: true}
		res, err := (&http.Client{Transport: requests}).Get("https://" + behind)
		if err != nil {
			t.Fatalf("%s: a request: %v", scheme, err)
		}
		_ = res.Body.Close()

		ws, err := openWebSocket(t.Context(), o, "wss://"+behind)
		if err != nil {
			t.Errorf("%s: %v", scheme, err)
			continue
		}
		if _, said, err := ws.ReadMessage(); string(said) != "hello" {
			t.Errorf("%s: %q, %v", scheme, said, err)
		}
		_ = ws.Close()

		proxy.User = url.UserPassword("joe", "canary")
		if _, err := openWebSocket(t.Context(), o, "wss://"+behind); err == nil || strings.Contains(err.Error(), "canary") {
			t.Errorf("%s with a wrong password: %v", scheme, err)
		}
	}
}

func TestProxyThatIsSilent(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		host := memnet.New().Host()
		ln := simtest.Listen(t, host)
		for _, scheme := range []string{"http", "https", "socks5h"} {
			proxy := &url.URL{Scheme: scheme, Host: ln.Addr().String()}
			o := Options{Proxy: http.ProxyURL(proxy), NetDial: host.DialContext, HandshakeTimeout: 10 * time.Second}
			_, err := openWebSocket(t.Context(), o, "wss://"+behind)
			if !errors.Is(err, context.DeadlineExceeded) && !strings.HasSuffix(fmt.Sprint(err), "i/o timeout") {
				t.Errorf("%s: %v", scheme, err)
			}
		}
	})
}
