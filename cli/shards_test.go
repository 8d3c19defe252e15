package cli

import (
	"net/http"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
)

// TestRefusedRenewFails: a session that Discord refuses is a failure, and what helps is said.
func TestRefusedRenewFails(t *testing.T) {
	for _, tt := range []struct {
		shard api.Shard
		code  string
		exit  int
	}{
		{api.Shard{Bot: "default", State: "refused"}, "bot_refused", 1},
		{api.Shard{Bot: "default", State: "ready", Succeeding: true}, "successor_refused", 1},
		{api.Shard{Bot: "default", State: "ready", Succeeding: true}, "few_voters", 0},
		{api.Shard{Bot: "default", State: "ready"}, "bot_refused", 0},
	} {
		mux := http.NewServeMux()
		mux.HandleFunc("POST /v1/shards/0/renew", answering(tt.shard))
		problem := api.Problem{Code: tt.code, Message: "discord refuses bot default", Hint: "switch it on"}
		mux.HandleFunc("GET /v1/status", answering(api.Status{Problems: []api.Problem{problem}}))
		code, out, errOut := runAgainst(t, mux, "", "shard", "renew", "0")
		if code != tt.exit || strings.Contains(errOut, "switch it on") != (tt.exit == 1) {
			t.Errorf("%+v, %s: %d, %s%s", tt.shard, tt.code, code, out, errOut)
		}
	}
}
