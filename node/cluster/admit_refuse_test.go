package cluster_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestOlderJoinerIsRefused: a node that doesn't know the rules in force isn't admitted,
// whoever is asked; it would stop, as a member. A version that doesn't say what it knows
// is the oldest.
func TestOlderJoinerIsRefused(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := tuned(t, "", nil, "joe", "mike")
		wait.Until(t, "the rules of this version are in force", func() (yes bool) {
			for _, id := range l.Living() {
				l.Node(id).View(func(s *fsm.State) { yes = s.Rules == fsm.KnownRules })
				if !yes {
					return false
				}
			}
			return true
		})
		must(t, l.WaitSettled(ctx))
		for _, asked := range l.Living() {
			for _, prepare := range []bool{true, false} {
				for _, rules := range []uint64{0, 1, fsm.KnownRules - 1} {
					err := memberOf(l.Node("mike")).AskToJoin(ctx, l.Node(asked).Addr(), "robert", rules, prepare)
					if !errors.Is(err, errs.ErrRefused) || !strings.Contains(err.Error(), "runs an older version") ||
						!strings.Contains(errs.Hint(err), "a newer one") {
						t.Errorf("%s of a joiner that knows rules %d: %v (%s)", asked, rules, err, errs.Hint(err))
					}
				}
				if !prepare {
					continue
				}
				for _, rules := range []uint64{fsm.KnownRules, fsm.KnownRules + 1} {
					if err := memberOf(l.Node("mike")).AskToJoin(ctx, l.Node(asked).Addr(), "robert", rules,
						true); err != nil {
						t.Errorf("%s of a joiner that knows rules %d: %v", asked, rules, err)
					}
				}
			}
		}
		st := labtest.Status(ctx, t, l.Node("joe"))
		if len(st.Nodes) != 2 {
			t.Errorf("the nodes: %+v", st.Nodes)
		}
	})
}

// TestStoppingNodeAdmitsNobody: a cluster that grew while its only voter stops would have
// no majority.
func TestStoppingNodeAdmitsNobody(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := tuned(t, "", nil, "joe")
		joe := l.Node("joe")
		outside, end, err := l.Outside("mike")
		must(t, err)
		defer end()
		memberOf(joe).StopAdmitting(ctx)
		for _, prepare := range []bool{true, false} {
			err := memberOf(outside).AskToJoin(ctx, joe.Addr(), "mike", fsm.KnownRules, prepare)
			if !errors.Is(err, errs.ErrNotReady) || !strings.Contains(err.Error(), "is stopping") ||
				errs.Hint(err) == "" {
				t.Errorf("%v (%s)", err, errs.Hint(err))
			}
		}
		st := labtest.Status(ctx, t, joe)
		if len(st.Nodes) != 1 {
			t.Errorf("the nodes: %+v", st.Nodes)
		}
	})
}
