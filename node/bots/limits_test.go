package bots

import (
	"context"
	"errors"
	"net/http"
	"testing"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/node/keys"
	"github.com/botnode/botnode/replica"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/transport"
)

// alone is a node that no leader answers.
type alone struct {
	host *memnet.Host
}

func (*alone) Fresh() bool              { return false }
func (*alone) Leader() consensus.Leader { return consensus.Leader{} }
func (*alone) Alone() bool              { return true }
func (*alone) TokenReplaced(string)     {}
func (*alone) Call(context.Context, string, transport.Method, []byte) ([]byte, error) {
	return nil, errors.New("nobody is there")
}

// bare returns the bots of process 5 of node joe, which is alone.
func bare(t *testing.T, specs ...Spec) (*Bots, *alone) {
	n := &alone{host: memnet.New().Host()}
	a := New(Options{
		Self: fsm.NodeRef{ID: "joe", Inc: 5}, Bots: specs, State: replica.New(replica.Options{Machine: fsm.NewMachine()}),
		Keys: new(keys.Keys), Node: n, Log: zap.NewNop(), Dial: n.host.DialContext,
	})
	t.Cleanup(func() { _ = a.Close() })
	return a, n
}

// A bot keeps its limiter when its API changes: the other nodes have its requests
// and its places in their books.
func TestLimiterOutlivesTheAPI(t *testing.T) {
	a, _ := bare(t, Spec{Name: "default", Seed: fsm.Config{API: "http://127.0.0.1:1/api/v10"}})
	b := a.Bot("default")
	first, _, err := b.client()
	if err != nil {
		t.Fatal(err)
	}
	limiter := b.clusterLimiter()
	b.Seed.API = "http://127.0.0.1:2/api/v10"
	second, api, err := b.client()
	if err != nil || first == second || api != b.Seed.API {
		t.Fatalf("the way to %s is the old one: %v", api, err)
	}
	if limiter == nil || b.clusterLimiter() != limiter {
		t.Error("another limiter")
	}
}

// TestNoWritesWithoutALeader: while no leader answers the node, whoever asks for a
// write to Discord, a handler, the program or a client, is refused. It reads on.
func TestNoWritesWithoutALeader(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		a, _ := bare(t, Spec{Name: "default", Token: "t", Seed: fsm.Config{API: "http://127.0.0.1:1/api/v10"}})
		trip, api, err := a.Bot("default").Client()
		if err != nil {
			t.Fatal(err)
		}
		for method, refused := range map[string]bool{
			http.MethodGet: false, http.MethodPost: true, http.MethodPut: true, http.MethodPatch: true,
			http.MethodDelete: true,
		} {
			req, err := http.NewRequestWithContext(t.Context(), method, api+"/channels/1", nil)
			if err != nil {
				t.Fatal(err)
			}
			res, err := trip.RoundTrip(req)
			if err == nil {
				_ = res.Body.Close()
			}
			if errors.Is(err, shard.ErrNotFresh) != refused {
				t.Errorf("%s: %v", method, err)
			}
		}
	})
}

func (*alone) OtherReachesDiscord(context.Context, string) bool { return false }
