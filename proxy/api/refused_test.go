package api

import (
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// TestARouteThatRefusesBots: whoever asked gets Discord's 401, and nobody else notices.
func TestARouteThatRefusesBots(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		st, _ := onSim(t, sim.Options{})
		reader := st.restNode.key("default", "reader", fsm.RightRead)
		if g := st.do("GET", "/api/v10/oauth2/@me", nil, "Authorization", "Bot "+reader); g.status != 401 ||
			g.own() != "" {
			t.Errorf("whoever asked: %d %s", g.status, g.text)
		}
		if g := st.do("GET", "/api/v10/users/@me", nil); g.status != 200 {
			t.Errorf("the others: %d %s", g.status, g.text)
		}
	})
}
