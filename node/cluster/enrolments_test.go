package cluster_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// TestAnEnrolmentWithoutAnAdmissionIsForgotten has a machine get a certificate and no
// more, as one whose join fails then. A rotation waits for it, but not for ever; and
// when the machine tries again, it gets another certificate.
func TestAnEnrolmentWithoutAnAdmissionIsForgotten(t *testing.T) {
	t.Parallel()
	for _, rotate := range []bool{false, true} {
		t.Run(fmt.Sprintf("rotation=%v", rotate), func(t *testing.T) {
			l, ctx := withTLS(t, 2, nil)
			at := l.Node("node1")
			token := joinToken(ctx, t, at, time.Hour).Token
			machine, end, err := l.Outside("node3")
			if err != nil {
				t.Fatal(err)
			}
			defer end()
			if err := machine.Keys().Enrol(ctx, at.Addr(), token); err != nil {
				t.Fatal(err)
			}
			if rotate {
				if err := at.Keys().RotateTLS(ctx); err != nil {
					t.Fatal(err)
				}
				until(ctx, t, "the members hold the next secret", func() (ok bool) {
					at.View(func(s *fsm.State) { ok = holders(s.Trust(), 2) == 2 })
					return ok
				})
			}
			if s := at.Keys().TLS(); s.Epoch != 1 || len(s.Members) != 3 {
				t.Errorf("within its time: %+v", s)
			}
			for _, id := range l.Living() {
				memberOf(l.Node(id)).ForgetEnrolmentsAfter(0)
			}
			until(ctx, t, "the machine is forgotten", func() bool { return len(at.Keys().TLS().Members) == 2 })
			if rotate {
				until(ctx, t, "the rotation is through", rotated(at, 2))
				token = joinToken(ctx, t, at, time.Hour).Token
			}
			for _, id := range l.Living() {
				memberOf(l.Node(id)).ForgetEnrolmentsAfter(time.Hour)
			}
			if _, err := machine.Join(ctx, at.Addr(), token, nil); err != nil {
				t.Errorf("the machine tries again: %v", err)
			}
			if s := at.Keys().TLS(); len(s.Members) != 3 {
				t.Errorf("after the join: %+v", s)
			}
			put(ctx, t, l, "a")
		})
	}
}

// joinToken has a node make a join token.
func joinToken(ctx context.Context, t *testing.T, n *node.Node, life time.Duration) api.JoinToken {
	t.Helper()
	token, err := n.Keys().CreateJoinToken(ctx, life)
	must(t, err)
	return token
}

func holders(s *fsm.Trust, epoch uint64) (n int) {
	for _, id := range s.Members() {
		if m, _ := s.Member(id); m.Holds >= epoch {
			n++
		}
	}
	return n
}

// rotated reports whether a node sees a rotation completed.
func rotated(n *node.Node, epoch uint64) func() bool {
	return func() bool { s := n.Keys().TLS(); return s.Epoch == epoch && s.Next == 0 }
}

// put writes a key at one node and waits for it at all.
func put(ctx context.Context, t *testing.T, l *lab.Lab, key string) {
	t.Helper()
	if _, err := l.Node(l.Living()[0]).WriteKV(ctx, &fsm.KVWrite{Bot: "default", Change: fsm.KVChange{Key: key, Value: []byte("x")}}); err != nil {
		t.Fatalf("%s: %v", key, err)
	}
	for _, id := range l.Living() {
		until(ctx, t, key+" at "+id, func() (ok bool) {
			l.Node(id).View(func(s *fsm.State) { _, ok = s.Bot("default").KVGet(key) })
			return ok
		})
	}
}
