package api

import (
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// TestGatewayRoutes: clients are told of the proxy's gateway, and of limits that
// stop no library.
func TestGatewayRoutes(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		n := newNode(t, memnet.New().Host(), "http://127.0.0.1:1/api/v10")
		st := serve(t, n)
		const own = "ws://gateway"
		for _, path := range []string{"/api/gateway", "/api/v9/gateway", "/api/v10/gateway/"} {
			if g := st.do("GET", path, nil); g.status != 200 || g.text != `{"url":"`+own+`"}` {
				t.Errorf("%s: %d %s", path, g.status, g.text)
			}
		}
		want := func(shards, starts, concurrency string) string {
			return `{"session_start_limit":{"max_concurrency":` + concurrency + `,"remaining":` + starts + `,"reset_after":0,"total":` + starts + `},"shards":` + shards + `,"url":"` + own + `"}`
		}
		if g := st.do("GET", "/api/v10/gateway/bot", nil); g.status != 200 || g.text != want("1", "1000", "64") {
			t.Errorf("before the bot's shards are known: %s", g.text)
		}
		n.apply(&fsm.Layout{Bot: "default", Total: 2000, From: 0, To: 1999})
		if g := st.do("GET", "/api/v10/gateway/bot", nil); g.text != want("2000", "2000", "500") {
			t.Errorf("of a large bot: %s", g.text)
		}
		if g := st.do("POST", "/api/v10/gateway/bot", "{}"); g.status != 405 {
			t.Errorf("POST: %d", g.status)
		}
		for path, want := range map[string]int{"/api/v10/gateway": 200, "/api/v10/gateway/bot": 401} {
			if g := st.do("GET", path, nil, "Authorization", "-"); g.status != want {
				t.Errorf("%s without a key: %d", path, g.status)
			}
		}
	})
}
