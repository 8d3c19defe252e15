package bots

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/memlog"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// apiWithGateway starts an API that names a gateway, and returns a bot's configuration for it.
func apiWithGateway(t *testing.T, host *memnet.Host, gateway string, beforeAnswer func()) []byte {
	t.Helper()
	addr := simtest.Serve(t, host, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		beforeAnswer()
		_, _ = fmt.Fprintf(w, `{"url":%q,"shards":1}`, gateway)
	}))
	return fmt.Appendf(nil, `{"api":"http://%s"}`, addr)
}

// TestGatewayFollowsTheAPI checks that a new session never connects to the previous API's gateway.
func TestGatewayFollowsTheAPI(t *testing.T) {
	for name, tt := range map[string]struct{ info, inFlight bool }{
		"changed after Get Gateway":      {},
		"changed during Get Gateway":     {inFlight: true},
		"changed after Get Gateway Bot":  {info: true},
		"changed during Get Gateway Bot": {info: true, inFlight: true},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			a, n := bare(t, Spec{Name: "b", Token: "token"})
			a.o.State = memlog.Replica(t)
			b := a.Bot("b")
			configure := func(rev uint64, config []byte) {
				_, err := a.o.State.Command(t.Context(), &fsm.Configure{Bot: "b", Rev: rev, Config: config})
				if err != nil {
					t.Error(err)
				}
			}
			next := apiWithGateway(t, n.host, "ws://new", func() {})
			configure(0, apiWithGateway(t, n.host, "ws://old", func() {
				if tt.inFlight {
					configure(1, next)
					_, _, _ = b.client() // as any other request does
				}
			}))
			var err error
			if tt.info {
				_, err = b.Info(t.Context())
			} else {
				_, err = b.GatewayURL(t.Context())
			}
			if err != nil {
				t.Fatal(err)
			}
			if !tt.inFlight {
				configure(1, next)
			}
			if got, err := b.GatewayURL(t.Context()); got != "ws://new" || err != nil {
				t.Errorf("gateway %q, error %v; want ws://new", got, err)
			}
		})
	}
}
