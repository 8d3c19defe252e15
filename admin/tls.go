package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/trust"
)

// Secrets manages the nodes' credentials and encryption keys.
type Secrets interface {
	// CreateJoinToken creates a join token with the given lifetime. The cluster keeps only its hash.
	CreateJoinToken(ctx context.Context, life time.Duration) (api.JoinToken, error)
	// TLS shows the nodes' certificates.
	TLS() api.TLS
	// RotateTLS begins the replacement of the cluster's keys.
	RotateTLS(ctx context.Context) error
	// BackupKey returns the key that opens the cluster's backups.
	BackupKey() (string, error)
}

// secretRoutes manage the nodes' credentials and encryption keys.
type secretRoutes struct{ Secrets }

func (r secretRoutes) createJoinToken(q *request) error {
	var b wire.JoinTokenRequest
	if err := q.body(&b); err != nil {
		return err
	}
	life := time.Duration(b.TTLSeconds) * time.Second
	if b.TTLSeconds == 0 {
		life = api.DefaultJoinTokenLife
	}
	if life < time.Second || life > api.MaxJoinTokenLife {
		return errs.WithHint(fmt.Errorf("%w: invalid join token lifetime %s", errs.ErrBadRequest, life),
			"use 1 second to 30 days")
	}
	ctx, cancel := q.command()
	defer cancel()
	t, err := r.CreateJoinToken(ctx, life)
	if err != nil {
		return err
	}
	return q.json(t)
}

func listJoinTokens(q *request) error {
	out := []api.JoinToken{}
	q.state.View(func(st *fsm.State) {
		for _, t := range st.Trust().JoinTokens() {
			out = append(out, JoinTokenOf(t, st.Trust().Epoch))
		}
	})
	return q.json(out)
}

// JoinTokenOf describes a join token. inUse is the epoch of the current authority.
func JoinTokenOf(t fsm.JoinToken, inUse uint64) api.JoinToken {
	return api.JoinToken{ID: t.ID, ExpiresMS: t.Expires, Used: t.Used, Outdated: trust.JoinTokenEpoch(t.ID) < inUse}
}

func revokeJoinToken(q *request) error {
	id := q.PathValue("id")
	return q.done(q.revoke(joinTokens, id, func(st *fsm.State) (fsm.Command, bool) {
		_, known := st.Trust().JoinToken(id)
		return &fsm.DropJoinToken{ID: id}, known
	}))
}

func (r secretRoutes) getTLS(q *request) error { return q.json(r.TLS()) }

func (r secretRoutes) rotate(q *request) error {
	ctx, cancel := q.command()
	defer cancel()
	return q.done(r.RotateTLS(ctx))
}
