package admin

import (
	"fmt"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/access"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/replica"
	"github.com/botnode/botnode/trust"
)

// clusterTokens are the admin tokens that the cluster has issued, as opposed to the token that a node was started with.
type clusterTokens struct {
	state *replica.Replica
	log   *zap.Logger
}

func (t *clusterTokens) list(q *request) error {
	out := []api.Token{}
	t.state.View(func(st *fsm.State) {
		for _, t := range st.AdminTokens().List() {
			out = append(out, adminToken(t))
		}
	})
	return q.json(out)
}

func adminToken(t fsm.AdminToken) api.Token {
	return api.Token{Name: t.Name, Right: t.Right.String(), CreatedMS: t.At, ExpiresMS: t.Expires}
}

func (t *clusterTokens) create(q *request) error {
	var b wire.AdminTokenRequest
	if err := q.body(&b); err != nil {
		return err
	}
	if err := checkName(b.Name, "an admin token"); err != nil {
		return err
	}
	right, ok := fsm.ParseAdminRight(b.Right)
	if !ok {
		return errs.WithHint(fmt.Errorf("%w: unknown right %q", errs.ErrBadRequest, b.Right),
			"valid rights: read, operator, admin, deploy")
	}
	if b.TTLSeconds < 0 || b.TTLSeconds > int64(api.MaxAdminTokenLife/time.Second) {
		return errs.WithHint(
			fmt.Errorf("%w: invalid admin token lifetime of %d seconds", errs.ErrBadRequest, b.TTLSeconds),
			"use 1 second to 10 years, or 0 for no expiry")
	}
	token := trust.NewAdminToken(b.Name)
	now := time.Now()
	kept := fsm.AdminToken{Name: b.Name, Hash: token.Hash(), Right: right, At: now.UnixMilli()}
	if b.TTLSeconds > 0 {
		kept.Expires = now.Add(time.Duration(b.TTLSeconds) * time.Second).UnixMilli()
	}
	_, err := q.change(func(st *fsm.State) (fsm.Command, error) {
		if _, taken := st.AdminTokens().Token(b.Name); taken {
			return nil, adminTokens.taken(b.Name)
		}
		if right == fsm.AdminDeploy && !st.AdminTokens().Any() {
			err := fmt.Errorf("%w: the first admin token must have the admin right", errs.ErrRefused)
			return nil, errs.WithHint(err, access.HintFirstDeploy)
		}
		return &fsm.PutAdminToken{Rev: st.AdminTokens().Rev, Token: kept}, nil
	})
	if err != nil {
		return err
	}
	t.log.Info("admin token created", zap.String("name", b.Name), zap.Stringer("right", right))
	out := adminToken(kept)
	out.Token = token.Text()
	return q.json(out)
}

func (t *clusterTokens) revoke(q *request) error {
	name := q.PathValue("name")
	err := q.revoke(adminTokens, name, func(st *fsm.State) (fsm.Command, bool) {
		t, known := st.AdminTokens().Token(name)
		return &fsm.DropAdminToken{Name: name, Hash: t.Hash}, known
	})
	if err == nil {
		t.log.Info("admin token revoked", zap.String("name", name))
	}
	return q.done(err)
}

// right returns an admin token's right, and whether the token is valid in this node's applied state.
func (t *clusterTokens) right(text string) (fsm.AdminRight, bool) {
	shown, ok := trust.ParseAdminToken(text)
	if !ok {
		return 0, false
	}
	var made fsm.AdminToken
	known := false
	t.state.View(func(st *fsm.State) { made, known = st.AdminTokens().Token(shown.Name) })
	matches := trust.MatchesHash(shown.Secret, made.Hash) && known
	expired := made.Expires != 0 && time.Now().UnixMilli() >= made.Expires
	return made.Right, matches && !expired
}

// any reports whether the cluster has any admin tokens.
func (t *clusterTokens) any() (yes bool) {
	t.state.View(func(st *fsm.State) { yes = st.AdminTokens().Any() })
	return yes
}

// issued reports whether text has to be treated as a token that the cluster issued. That is so if text has the form of
// such a token, and either the cluster has ever issued a token or this node hasn't caught up and can't tell. Such a
// token is valid only if the replicated state says so, even if the node was started with it. Otherwise revoking it
// would have no effect.
func (t *clusterTokens) issued(text string) bool {
	if _, ok := trust.ParseAdminToken(text); !ok {
		return false
	}
	made := false
	t.state.View(func(st *fsm.State) { made = st.AdminTokens().Rev > 0 })
	return made || !t.state.CaughtUp()
}
