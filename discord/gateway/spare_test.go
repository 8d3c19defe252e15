package gateway

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// farGateway is a server that is one round trip away, and closes a connection that sends no request for a minute.
type farGateway struct {
	net     *memnet.Net
	options Options
	dials   int
}

const (
	gatewayMachine, clientMachine = 1, 2
	oneWay                        = 25 * time.Millisecond
)

func newFarGateway(t *testing.T, scheme string) *farGateway {
	g := &farGateway{net: memnet.New()}
	g.net.Break(memnet.Fault{From: []int{clientMachine}, To: []int{gatewayMachine}, Link: memnet.Link{Delay: oneWay}})
	g.net.Break(memnet.Fault{From: []int{gatewayMachine}, To: []int{clientMachine}, Link: memnet.Link{Delay: oneWay}})
	ln, err := g.net.HostOn(gatewayMachine).Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	upgrade := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if ws, err := new(websocket.Upgrader).Upgrade(w, r, nil); err == nil {
			_ = ws.Close()
		}
	})
	srv := &httptest.Server{Listener: ln, Config: &http.Server{Handler: upgrade, ReadHeaderTimeout: time.Minute}}
	client := g.net.HostOn(clientMachine)
	g.options = Options{
		URL: scheme + "://" + ln.Addr().String(), Token: testToken, Sink: &recorder{}, Spare: new(Spare),
		NetDial: func(ctx context.Context, network, addr string) (net.Conn, error) {
			g.dials++
			return client.DialContext(ctx, network, addr)
		},
	}
	if scheme == "ws" {
		srv.Start()
	} else {
		srv.StartTLS()
		g.options.TLS = &tls.Config{RootCAs: srv.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs}
	}
	t.Cleanup(func() {
		g.options.Spare.Close()
		_ = srv.Config.Close()
		srv.Close()
	})
	return g
}

func (g *farGateway) refill(t *testing.T) { g.options.Spare.Refill(t.Context(), g.options) }

// keep refills once a second for a time.
func (g *farGateway) keep(t *testing.T, d time.Duration) {
	for range d / time.Second {
		time.Sleep(time.Second)
		g.refill(t)
	}
}

func TestDialWithASpare(t *testing.T) {
	const trip = 2 * oneWay
	for name, tc := range map[string]struct {
		scheme string
		before func(*testing.T, *farGateway)
		dials  int
		took   time.Duration
	}{
		"none":        {"wss", func(*testing.T, *farGateway) {}, 1, 3 * trip},
		"open":        {"wss", func(t *testing.T, g *farGateway) { g.refill(t) }, 1, trip},
		"without TLS": {"ws", func(t *testing.T, g *farGateway) { g.refill(t) }, 1, trip},
		"checked":     {"wss", func(t *testing.T, g *farGateway) { g.keep(t, 50*time.Second) }, 1, trip},
		"replaced":    {"wss", func(t *testing.T, g *farGateway) { g.keep(t, 100*time.Second) }, 2, trip},
		"closed since the last check": {"wss", func(t *testing.T, g *farGateway) {
			g.refill(t)
			time.Sleep(2 * time.Minute)
		}, 2, 3 * trip},
		"its packets are dropped": {"wss", func(t *testing.T, g *farGateway) {
			g.refill(t)
			g.net.DropStreams([]int{clientMachine}, []int{gatewayMachine})
		}, 2, spareHeadStart + 3*trip},
		"slower than its head start": {"wss", func(t *testing.T, g *farGateway) {
			g.refill(t)
			slow := memnet.Link{Delay: time.Second}
			g.net.Break(memnet.Fault{From: []int{clientMachine}, To: []int{gatewayMachine}, Link: slow})
		}, 2, time.Second + trip},
		"to another address": {"wss", func(t *testing.T, g *farGateway) {
			g.refill(t)
			g.options.URL += "/other"
		}, 2, 3 * trip},
		"a proxy is in the way": {"wss", func(t *testing.T, g *farGateway) {
			g.options.Proxy = http.ProxyURL(&url.URL{Scheme: "http", Host: "127.0.0.1:1"})
			g.refill(t)
			g.options.Proxy = nil
		}, 1, 3 * trip},
	} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, func(t *testing.T) {
				g := newFarGateway(t, tc.scheme)
				tc.before(t, g)
				begun := time.Now()
				c, err := Dial(t.Context(), g.options)
				if err != nil {
					t.Fatal(err)
				}
				if took := time.Since(begun); took != tc.took || g.dials != tc.dials {
					t.Errorf("it took %v and %d dials, want %v and %d", took, g.dials, tc.took, tc.dials)
				}
				c.Drop()
				c.Run()
			})
		})
	}
}
