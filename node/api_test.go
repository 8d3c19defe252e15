package node_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/node"
)

// apiOf serves a node's admin API on loopback, and returns a client of it.
func apiOf(t *testing.T, n *node.Node) *api.Client {
	t.Helper()
	s, err := admin.NewServer(admin.ServerOptions{Addr: "127.0.0.1:0", Backend: n.Admin()})
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	own := &http.Client{Transport: new(http.Transport)}
	t.Cleanup(func() {
		own.CloseIdleConnections()
		if err := s.Stop(t.Context()); err != nil {
			t.Error(err)
		}
	})
	return &api.Client{BaseURL: "http://" + s.Addr(), HTTP: own}
}

// joinToken has a node make a join token.
func joinToken(ctx context.Context, t *testing.T, n *node.Node, life time.Duration) api.JoinToken {
	t.Helper()
	token, err := n.Keys().CreateJoinToken(ctx, life)
	must(t, err)
	return token
}
