package node_test

import (
	"errors"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestAdminTokensHoldOnEveryNode makes and revokes tokens at different nodes.
func TestAdminTokensHoldOnEveryNode(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := secureLab(t, 2, nil)
		one, two := apiOf(t, l.Node(name(0))), apiOf(t, l.Node(name(1)))
		ops, err := one.CreateAdminToken(ctx, "ops", fsm.AdminAll, 0)
		must(t, err)
		one.Token, two.Token = ops.Token, ops.Token
		ci, err := two.CreateAdminToken(ctx, "ci", fsm.AdminOperate, time.Hour)
		must(t, err)
		short, err := two.CreateAdminToken(ctx, "short", fsm.AdminRead, time.Second)
		must(t, err)
		time.Sleep(time.Until(time.UnixMilli(short.ExpiresMS + 1)))
		for _, c := range []*api.Client{one, two} {
			shows := func(token string) error {
				as := *c
				as.Token = token
				_, err := as.AdminTokens(ctx)
				return err
			}
			if err := errors.Join(shows(ops.Token), shows(ci.Token)); err != nil {
				t.Errorf("tokens that hold: %v", err)
			}
			for _, wrong := range []string{"ops", short.Token, "bnadmin.ops.",
				"bnadmin.none." + ops.Token[len("bnadmin.ops."):], "bnadmin.ci." + ops.Token[len("bnadmin.ops."):]} {
				if err := shows(wrong); !errors.Is(err, errs.ErrUnauthorized) {
					t.Errorf("%.12s...: %v", wrong, err)
				}
			}
		}
		must(t, two.RevokeAdminToken(ctx, "ci"))
		as := *one
		as.Token = ci.Token
		wait.Until(t, "it is revoked everywhere", func() bool {
			_, err := as.AdminTokens(ctx)
			return errors.Is(err, errs.ErrUnauthorized)
		})
	})
}
