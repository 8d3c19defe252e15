package admin

import (
	"context"
	"slices"
	"sync"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

// erasingNode carries out an erasure when it is first asked for its status.
type erasingNode struct {
	*fake
	erase func()
}

func (n erasingNode) Status(context.Context) (api.Status, error) {
	n.erase()
	return api.Status{Nodes: []api.Node{{ID: testNode.ID, Alive: true}}}, nil
}

func TestForgetNamesAnEventThatWasPendingAtTheSnapshot(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.apply(&fsm.Rules{N: fsm.KnownRules})
	giveUp(f, "disk full")
	f.apply(&fsm.ResolveDeadLetter{Bot: "default", Pos: 2, Retry: true})
	backend := f.backend()
	backend.Reporter = erasingNode{f, sync.OnceFunc(func() {
		f.apply(&fsm.Sweep{Bot: "default", Most: 100})
		f.apply(&fsm.Erased{Node: testNode.ID, N: 1})
		f.apply(&fsm.Done{Bot: "default", Shard: testShard, Pos: 2, Handler: "save", Runner: testNode})
	})}
	client := &api.Client{BaseURL: serve(t, ServerOptions{Backend: backend})}
	got, err := client.Forget(t.Context(), api.ForgetRequest{User: 5})
	must(t, err)
	if !slices.ContainsFunc(got.Remains, func(r api.Remainder) bool { return r.Kind == "pending_events" && r.Count == 1 }) {
		t.Errorf("what remains: %+v", got.Remains)
	}
}
