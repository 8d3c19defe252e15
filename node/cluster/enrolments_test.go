package cluster_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestAnEnrolmentWithoutAnAdmissionIsForgotten has a machine get a certificate and no
// more, as one whose join fails then. A rotation waits for it, but not for ever; and
// when the machine tries again, it gets another certificate.
func TestAnEnrolmentWithoutAnAdmissionIsForgotten(t *testing.T) {
	for _, rotate := range []bool{false, true} {
		simtest.Sub(t, fmt.Sprintf("rotation=%v", rotate), func(t *testing.T) {
			l, ctx := withTLS(t, 2, nil)
			at := l.Node("node1")
			token := labtest.JoinToken(ctx, t, at, time.Hour).Token
			machine, end, err := l.Outside("node3")
			must(t, err)
			defer end()
			must(t, machine.Keys().Enrol(ctx, at.Addr(), token))
			if rotate {
				must(t, at.Keys().RotateTLS(ctx))
				wait.Until(t, "the members hold the next secret", func() (ok bool) {
					at.View(func(s *fsm.State) { ok = labtest.Holders(s.Trust(), 2) == 2 })
					return ok
				})
			}
			if s := at.Keys().TLS(); s.Epoch != 1 || len(s.Members) != 3 {
				t.Errorf("within its time: %+v", s)
			}
			for _, id := range l.Living() {
				memberOf(l.Node(id)).ForgetEnrolmentsAfter(0)
			}
			wait.Until(t, "the machine is forgotten", func() bool { return len(at.Keys().TLS().Members) == 2 })
			if rotate {
				wait.Until(t, "the rotation is through", labtest.Rotated(at, 2))
				token = labtest.JoinToken(ctx, t, at, time.Hour).Token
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
			labtest.Put(ctx, t, l, "a")
		})
	}
}
