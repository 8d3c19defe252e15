package admin

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
)

// TestAdminTokens makes, lists and revokes tokens, each as far as another one allows it.
func TestAdminTokens(t *testing.T) {
	t.Parallel()
	c := &api.Client{BaseURL: serve(t, ServerOptions{Backend: newFake(t).backend()})}
	with := func(k api.Token) *api.Client { return &api.Client{BaseURL: c.BaseURL, Token: k.Token} }
	ops, err := c.CreateAdminToken(t.Context(), "ops", fsm.AdminAll, 0)
	if err != nil || ops.Right != "admin" || ops.ExpiresMS != 0 || !strings.HasPrefix(ops.Token, "bnadmin.ops.") {
		t.Fatalf("the first: %+v, %v", ops, err)
	}
	if _, err := c.AdminTokens(t.Context()); !errors.Is(err, errs.ErrUnauthorized) {
		t.Errorf("without a token, once there is one: %v", err)
	}
	c = with(ops)
	ci, err := c.CreateAdminToken(t.Context(), "ci", fsm.AdminOperate, time.Hour)
	must(t, err)
	if left := time.Until(time.UnixMilli(ci.ExpiresMS)); left < 59*time.Minute || left > time.Hour {
		t.Errorf("it ends in %v", left)
	}
	if _, err := with(ci).CreateAdminToken(t.Context(), "x", fsm.AdminRead, 0); !errors.Is(err, errs.ErrForbidden) {
		t.Errorf("with the right operator: %v", err)
	}
	all, err := with(ci).AdminTokens(t.Context())
	if err != nil || len(all) != 2 || all[0].Name != "ci" || all[0].Token != "" {
		t.Errorf("the list: %+v, %v", all, err)
	}
	if _, err := c.CreateAdminToken(t.Context(), "ci", fsm.AdminRead, 0); !errors.Is(err, errs.ErrConflict) || !strings.Contains(errs.Hint(err), "admin-token revoke ci") {
		t.Errorf("a second one of the name: %v (%s)", err, errs.Hint(err))
	}
	if err := c.RevokeAdminToken(t.Context(), "ops"); !errors.Is(err, errs.ErrRefused) {
		t.Errorf("the last with all rights is revoked: %v", err)
	}
	must(t, c.RevokeAdminToken(t.Context(), "ci"))
	if err := c.RevokeAdminToken(t.Context(), "ci"); !errors.Is(err, errs.ErrNotFound) {
		t.Errorf("revoked twice: %v", err)
	}
	if _, err := with(ci).AdminTokens(t.Context()); !errors.Is(err, errs.ErrUnauthorized) {
		t.Errorf("with a revoked token: %v", err)
	}
	must(t, c.RevokeAdminToken(t.Context(), "ops"))
	if _, err := (&api.Client{BaseURL: c.BaseURL}).AdminTokens(t.Context()); err != nil {
		t.Errorf("once there is none any more: %v", err)
	}
}
