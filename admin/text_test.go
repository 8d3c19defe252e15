package admin

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/fsm"
)

func TestErrorsNeedTheRightOfText(t *testing.T) {
	t.Parallel()
	const quote = "what the user wrote"
	const crash = "joe: exit status 1: SyntaxError: " + quote
	f := withTokens(t)
	giveUp(f, "can't parse "+quote)
	warning := api.Happening{Kind: api.HappenedWarning, Error: quote, Stack: quote}
	worker := fsm.ConsumerRef{Bot: "default", Consumer: fsm.WorkerConsumer}
	f.apply(
		&fsm.KVWrite{Bot: "default", ID: 1, Change: fsm.KVChange{
			Key: fsm.TimelinePrefix + "w", Value: wire.EncodeJSON(warning),
		}},
		&fsm.Offer{ConsumerRef: worker, Copy: fsm.Copy{ID: 1, Node: testNode, Supervisor: 1}},
		&fsm.UpdateCopy{ConsumerRef: worker, ID: 1, State: fsm.CopyGone, Why: crash},
	)
	f.status.Bots[0].Worker = &api.Worker{Why: crash, RolledBack: &api.WorkerRelease{Why: crash}}
	f.status.Problems[0].Message = "last crash: " + crash
	base := serve(t, ServerOptions{Backend: f.backend(), Overview: func(context.Context) (api.Overview, error) {
		return api.Overview{Status: f.status, Timeline: []api.Happening{warning}}, nil
	}})
	for _, path := range []string{
		"status", "bots", "worker", "releases", "overview", "dead-letters", "dead-letters/groups", "dead-letters/2",
		"kv", "kv/" + fsm.TimelinePrefix + "w",
	} {
		for _, token := range []string{"r", "o", "r"} { // neither gets what was made for the other
			a := ask(t, "GET", base+"/v1/"+path, "", "Authorization", "Bearer "+ofCluster(token))
			if a.status != http.StatusOK || strings.Contains(a.body, quote) != (token == "o") {
				t.Errorf("%s with token %s: %d %s", path, token, a.status, a.body)
			}
		}
	}
}
