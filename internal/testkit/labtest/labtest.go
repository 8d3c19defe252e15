// Package labtest starts clusters of package node/lab for tests, and has helpers that the tests of several packages use
// with them.
package labtest

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// New starts a lab that ends with the test, and adds nodes. The context ends after wait.Patience. By default the bot
// has no handlers, and a node's fatal error fails the test.
func New(t testing.TB, o lab.Options, ids ...string) (*lab.Lab, context.Context) {
	t.Helper()
	if o.Program == nil {
		o.Program = func(string) node.Program { return node.Program{Intents: discord.IntentsDefault} }
	}
	if o.Fatal == nil {
		o.Fatal = func(id string, err error) { t.Errorf("%s: %v", id, err) }
	}
	l, err := lab.New(o)
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
	t.Cleanup(func() {
		cancel()
		must(t, l.Close())
	})
	for _, id := range ids {
		must(t, l.Add(ctx, id))
	}
	return l, ctx
}

// Settled is New, and waits until the bot is served.
func Settled(t testing.TB, o lab.Options, ids ...string) (*lab.Lab, context.Context) {
	t.Helper()
	l, ctx := New(t, o, ids...)
	must(t, l.WaitSettled(ctx))
	return l, ctx
}

// Unlimited returns the options of a Discord that answers at once and has no rate limits.
func Unlimited(o sim.Options) sim.Options {
	o.Latency = -1
	o.GlobalLimit = -1
	o.NoRouteLimits = true
	return o
}

// Names returns the ids node1, node2 and so on.
func Names(nodes int) (ids []string) {
	for i := range nodes {
		ids = append(ids, fmt.Sprint("node", i+1))
	}
	return ids
}

// Others returns the ids of the nodes that are up, except for some.
func Others(l *lab.Lab, ids ...string) []string {
	return slices.DeleteFunc(l.Living(), func(id string) bool { return slices.Contains(ids, id) })
}

// Leader waits for a node that leads.
func Leader(ctx context.Context, t testing.TB, l *lab.Lab) (string, *node.Node) {
	t.Helper()
	id, err := l.WaitLeader(ctx)
	must(t, err)
	return id, l.Node(id)
}

// Follower returns a node that doesn't lead.
func Follower(ctx context.Context, t testing.TB, l *lab.Lab) (string, *node.Node) {
	t.Helper()
	leader, _ := Leader(ctx, t, l)
	id := Others(l, leader)[0]
	return id, l.Node(id)
}

// Status returns a node's status.
func Status(ctx context.Context, t testing.TB, n *node.Node) api.Status {
	t.Helper()
	st, err := n.Status(ctx)
	must(t, err)
	return st
}

// Put writes a key at one node and waits for it at all.
func Put(ctx context.Context, t testing.TB, l *lab.Lab, key string) {
	t.Helper()
	write := &fsm.KVWrite{Bot: "default", Change: fsm.KVChange{Key: key, Value: []byte("x")}}
	_, err := l.Node(l.Living()[0]).WriteKV(ctx, write)
	must(t, err)
	for _, id := range l.Living() {
		wait.Until(t, key+" at "+id, func() (ok bool) {
			l.Node(id).View(func(s *fsm.State) { _, ok = s.Bot("default").KVGet(key) })
			return ok
		})
	}
}

// JoinToken has a node make a join token.
func JoinToken(ctx context.Context, t testing.TB, n *node.Node, life time.Duration) api.JoinToken {
	t.Helper()
	token, err := n.Keys().CreateJoinToken(ctx, life)
	must(t, err)
	return token
}

// Rotated returns a condition: the node sees the rotation to an epoch completed.
func Rotated(n *node.Node, epoch uint64) func() bool {
	return func() bool {
		s := n.Keys().TLS()
		return s.Epoch == epoch && s.Next == 0
	}
}

// Holders counts the members that hold the secret of an epoch.
func Holders(s *fsm.Trust, epoch uint64) (n int) {
	for _, id := range s.Members() {
		if m, _ := s.Member(id); m.Holds >= epoch {
			n++
		}
	}
	return n
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
