package api

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/network/authlimit"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/proxy/clients"
)

// callback is where the test's interaction is answered.
const callback = "/api/v10/interactions/5/aW50ZXJhY3Rpb246abc/callback"

// interact has the bot begin a session and be sent the interaction of callback.
func (n *restNode) interact() {
	n.t.Helper()
	const bot = "default"
	shard := fsm.ShardKey{Layout: 1}
	d := []byte(`{"id":"5","application_id":"12","guild_id":"1","token":"aW50ZXJhY3Rpb246abc"}`)
	n.apply(&fsm.Up{Node: n.Self()})
	n.apply(&fsm.Layout{Bot: bot, Total: 1})
	n.apply(&fsm.Grant{Bot: bot, Shard: shard, To: n.Self()})
	n.apply(&fsm.Ready{Bot: bot, Shard: shard, Epoch: 1, SID: "s", URL: "wss://a", S: 1, At: 1, Raw: fmt.Appendf(nil, `{"v":10,"user":{"id":"12"},"guilds":[]}`)})
	n.apply(&fsm.Events{Bot: bot, Shard: shard, Epoch: 1, SID: "s", Prev: 1, At: time.Now().UnixMilli(), Evs: []fsm.Event{{
		S: 2, Type: discord.EventInteractionCreate, Guild: 1, Lane: 1, Raw: d, Slices: cache.Slice(d).Slices,
	}}})
}

// TestAnswerOvertakesItsInteraction: a client answers what one node has told it at
// another that hasn't heard of it yet.
func TestAnswerOvertakesItsInteraction(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		st := onHandler(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
		answered := make(chan got)
		go func() { answered <- st.do("POST", callback, `{"type":5}`, "Authorization", "-") }()
		time.Sleep(interactionWait - time.Millisecond)
		st.interact()
		if g := <-answered; g.status != http.StatusNoContent {
			t.Errorf("refused: %d %s", g.status, g.text)
		}
	})
}

// TestWrongTokensWaitWithinBounds: who makes tokens up can't have many requests
// wait.
func TestWrongTokensWaitWithinBounds(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		st := onHandler(t, func(http.ResponseWriter, *http.Request) {})
		for range maxInteractionWaitsOf {
			if st.waits.take(clients.HashKey(authlimit.NetOf("127.0.0.1:1").String())) == nil {
				t.Fatal("no place")
			}
		}
		begun := time.Now()
		if g := st.do("POST", callback, `{"type":5}`, "Authorization", "-"); g.status != http.StatusUnauthorized {
			t.Errorf("taken: %d", g.status)
		}
		if d := time.Since(begun); d > 0 {
			t.Errorf("one too many waits %v", d)
		}
	})
}
