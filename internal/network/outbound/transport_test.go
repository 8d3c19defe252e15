package outbound

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/certtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// The machines of the tests.
var clientSide, serverSide = []int{0}, []int{1}

// site is a server with TLS, and a client of it.
type site struct {
	url       string
	transport *Transport
}

func newSite(t *testing.T, ln net.Listener, dial DialFunc, http2 bool, h http.HandlerFunc) *site {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(certtest.Write(t, t.TempDir(), "server", 1))
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{
		Handler: h, TLSConfig: &tls.Config{Certificates: []tls.Certificate{pair}}, Protocols: new(http.Protocols),
	}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetHTTP2(http2)
	go func() { _ = server.ServeTLS(ln, "", "") }() // ends with Close
	t.Cleanup(func() { _ = server.Close() })
	settings := Defaults(dial)
	settings.Proxy = nil
	settings.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "server"}
	settings.TLSClientConfig.RootCAs.AddCert(pair.Leaf)
	s := &site{url: "https://" + ln.Addr().String(), transport: NewTransport(settings)}
	t.Cleanup(s.transport.CloseIdleConnections)
	return s
}

// post sends so many bytes, and returns the protocol's major version. It gives up after ten minutes.
func (s *site) post(ctx context.Context, path string, size int) (protocol int, err error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.url+path, bytes.NewReader(make([]byte, size)))
	if err != nil {
		return 0, err
	}
	res, err := s.transport.RoundTrip(req)
	if err != nil {
		return 0, err
	}
	return res.ProtoMajor, res.Body.Close()
}

func (s *site) mustPost(t *testing.T, path string, size int) (protocol int) {
	t.Helper()
	protocol, err := s.post(t.Context(), path, size)
	if err != nil {
		t.Fatal(err)
	}
	return protocol
}

func discard(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }

// behindProxy hides a connection's keepalive probes, which a proxy would answer in the server's place.
func behindProxy(dial DialFunc) DialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := dial(ctx, network, addr)
		return struct{ net.Conn }{c}, err
	}
}

func TestDroppedConnectionFailsAndIsReplaced(t *testing.T) {
	for name, tt := range map[string]struct {
		http2, proxy   bool
		size, protocol int
		want           time.Duration
	}{
		"HTTP1":                {protocol: 1, want: 7 * time.Second},
		"HTTP2":                {http2: true, protocol: 2, want: 7 * time.Second},
		"HTTP2 behind a proxy": {http2: true, proxy: true, protocol: 2, want: 12 * time.Second},
		"upload":               {http2: true, size: 1 << 20, protocol: 1, want: 7 * time.Second},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			network := memnet.New()
			client := network.HostOn(0)
			t.Cleanup(client.Kill) // it ends a connection that has failed to notice
			dial := client.DialContext
			if tt.proxy {
				dial = behindProxy(dial)
			}
			s := newSite(t, simtest.Listen(t, network.HostOn(1)), dial, tt.http2, discard)
			if got := s.mustPost(t, "/", tt.size); got != tt.protocol {
				t.Fatalf("it speaks HTTP/%d, want %d", got, tt.protocol)
			}
			network.DropStreams(clientSide, serverSide)
			begun := time.Now()
			_, err := s.post(t.Context(), "/", tt.size)
			if took := time.Since(begun); err == nil || took != tt.want {
				t.Errorf("%v after %v, want an error after %v", err, took, tt.want)
			}
			s.mustPost(t, "/", tt.size)
		})
	}
}

func TestTimeoutClosesTheIdleConnections(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		network := memnet.New()
		dial := network.HostOn(0).DialContext
		probed := false
		s := newSite(t, simtest.Listen(t, network.HostOn(1)), func(ctx context.Context, n, a string) (net.Conn, error) {
			if probed {
				return dial(ctx, n, a)
			}
			return behindProxy(dial)(ctx, n, a)
		}, true, discard)
		s.mustPost(t, "/", 1<<20) // its connection won't notice the drop by itself
		probed = true
		s.mustPost(t, "/", 1)
		network.DropStreams(clientSide, serverSide)
		if _, err := s.post(t.Context(), "/", 1); err == nil {
			t.Fatal("a dropped connection has answered")
		}
		s.mustPost(t, "/", 1<<20)
	})
}

func TestSlowRequestsAreNotCutOff(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		network := memnet.New()
		ln, dial := simtest.Listen(t, network.HostOn(1)), network.HostOn(0).DialContext
		s := newSite(t, ln, dial, true, func(w http.ResponseWriter, r *http.Request) {
			discard(w, r)
			if r.URL.Path == "/slow" {
				time.Sleep(5 * time.Minute)
			}
		})
		s.mustPost(t, "/slow", 1)
		network.Break(memnet.Fault{From: clientSide, To: serverSide, Link: memnet.Link{Rate: 1 << 10}})
		begun := time.Now()
		s.mustPost(t, "/", 200<<10)
		if took := time.Since(begun); took < 200*time.Second {
			t.Errorf("the line isn't slow: the upload took %v", took)
		}
	})
}

func TestTransportKeepsADialWithoutAContext(t *testing.T) {
	errOwn := errors.New("the program's own dial")
	settings := &http.Transport{Dial: func(string, string) (net.Conn, error) { return nil, errOwn }} //nolint:staticcheck // programs still set it
	s := &site{url: "http://127.0.0.1:1", transport: NewTransport(settings)}
	if _, err := s.post(t.Context(), "/", 1); !errors.Is(err, errOwn) {
		t.Errorf("got %v", err)
	}
}
