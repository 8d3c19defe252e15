package shard

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

func TestRefusedHandshakesGetRare(t *testing.T) {
	for _, tt := range []struct {
		name        string
		status      int
		retryAfter  string
		least, most int64 // handshakes in eleven minutes
	}{
		{"an outage", http.StatusBadGateway, "", 220, 450},
		{"forbidden", http.StatusForbidden, "", 22, 55},
		{"limited", http.StatusTooManyRequests, "soon", 22, 55},
		{"limited for two minutes", http.StatusTooManyRequests, "120", 6, 6},
		{"limited for a day", http.StatusTooManyRequests, "86400", 3, 3},
	} {
		simtest.Sub(t, tt.name, func(t *testing.T) {
			var handshakes atomic.Int64
			host := memnet.New().Host()
			addr := simtest.Serve(t, host, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				handshakes.Add(1)
				w.Header().Set("Retry-After", tt.retryAfter)
				w.WriteHeader(tt.status)
			}))
			m, p := newTestManager(t, &BotOptions{
				Name: "default", Token: func() string { return "token" }, Dial: host.DialContext,
				GatewayURL: func(context.Context) (string, error) { return "ws://" + addr, nil },
				Info: func(context.Context) (GatewayInfo, error) {
					return GatewayInfo{Shards: 1, Remaining: 10, Limit: 10, MaxConcurrency: 1}, nil
				},
			})
			p.do(&fsm.Configure{Bot: "default", Config: []byte("{}")})
			p.do(&fsm.Layout{Bot: "default", Total: 1})
			lead(t, m)
			<-time.After(11 * time.Minute)
			if n := handshakes.Load(); n < tt.least || n > tt.most {
				t.Errorf("%d handshakes, want %d to %d", n, tt.least, tt.most)
			}
		})
	}
}
