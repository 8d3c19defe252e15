package admin

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/replica"
	"github.com/botnode/botnode/trust"
)

// Token is a token with which operators and their tools command the cluster.
type Token struct {
	Name      string `json:"name"`
	Right     string `json:"right"` // read, operator or admin
	CreatedMS int64  `json:"created_ms"`
	ExpiresMS int64  `json:"expires_ms"` // Unix milliseconds, 0 for never
	// Token is the secret itself. Only the response that creates it includes it.
	Token string `json:"token,omitempty"`
}

// MaxAdminTokenLife is the longest lifetime of a token that expires.
const MaxAdminTokenLife = 10 * 365 * 24 * time.Hour

// adminTokenRequest is the body that asks for a token.
type adminTokenRequest struct {
	Name       string `json:"name"`
	Right      string `json:"right"`
	TTLSeconds int64  `json:"ttl_s,omitempty"` // 0 for a token that doesn't expire
}

// clusterTokens are the admin tokens that the cluster has made.
type clusterTokens struct {
	state *replica.Replica
	log   *zap.Logger
}

func (t *clusterTokens) list(q *request) error {
	out := []Token{}
	t.state.View(func(st *fsm.State) {
		for _, t := range st.AdminTokens().List() {
			out = append(out, adminToken(t))
		}
	})
	return q.json(out)
}

func adminToken(t fsm.AdminToken) Token {
	return Token{Name: t.Name, Right: t.Right.String(), CreatedMS: t.At, ExpiresMS: t.Expires}
}

func (t *clusterTokens) create(q *request) error {
	var b adminTokenRequest
	if err := q.body(&b); err != nil {
		return err
	}
	if err := checkName(b.Name, "an admin token"); err != nil {
		return err
	}
	right, ok := fsm.ParseAdminRight(b.Right)
	if !ok {
		return WithHint(fmt.Errorf("%w: right %q", ErrBadRequest, b.Right), "the rights are read, operator and admin")
	}
	if b.TTLSeconds < 0 || b.TTLSeconds > int64(MaxAdminTokenLife/time.Second) {
		return WithHint(fmt.Errorf("%w: an admin token can't hold for %d seconds", ErrBadRequest, b.TTLSeconds), "choose a second to ten years, or 0 for no end")
	}
	token, now := trust.NewAdminToken(b.Name), time.Now()
	kept := fsm.AdminToken{Name: b.Name, Hash: token.Hash(), Right: right, At: now.UnixMilli()}
	if b.TTLSeconds > 0 {
		kept.Expires = now.Add(time.Duration(b.TTLSeconds) * time.Second).UnixMilli()
	}
	_, err := q.change(func(st *fsm.State) (fsm.Command, error) {
		if _, taken := st.AdminTokens().Token(b.Name); taken {
			return nil, adminTokens.taken(b.Name)
		}
		return &fsm.PutAdminToken{Rev: st.AdminTokens().Rev, Token: kept}, nil
	})
	if err != nil {
		return err
	}
	t.log.Info("an admin token was made", zap.String("name", b.Name), zap.Stringer("right", right))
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
		t.log.Info("an admin token was revoked", zap.String("name", name))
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
	good := trust.Shown(shown.Secret, made.Hash) && known && (made.Expires == 0 || time.Now().UnixMilli() < made.Expires)
	return made.Right, good
}

// any reports whether the cluster has any admin tokens.
func (t *clusterTokens) any() (yes bool) {
	t.state.View(func(st *fsm.State) { yes = st.AdminTokens().Any() })
	return yes
}

// made reports whether text counts as a token issued by the cluster: it has that form, and the
// cluster has issued tokens or this node hasn't caught up. Only the replicated state can validate
// such a token, so that revoking it works.
func (t *clusterTokens) made(text string) bool {
	if _, ok := trust.ParseAdminToken(text); !ok {
		return false
	}
	made := false
	t.state.View(func(st *fsm.State) { made = st.AdminTokens().Rev > 0 })
	return made || !t.state.CaughtUp()
}

// AdminTokens lists the admin tokens.
func (c *Client) AdminTokens(ctx context.Context) (out []Token, err error) {
	return out, c.get(ctx, "/admin-tokens", nil, &out)
}

// CreateAdminToken creates an admin token and returns it; it is shown only once. A life of 0 means no
// expiry. After ErrUnknownOutcome the token may exist with its secret lost: revoke it and create another.
func (c *Client) CreateAdminToken(ctx context.Context, name string, right fsm.AdminRight, life time.Duration) (out Token, err error) {
	return out, c.post(ctx, "/admin-tokens", adminTokenRequest{Name: name, Right: right.String(), TTLSeconds: int64(life / time.Second)}, &out)
}

// RevokeAdminToken invalidates an admin token.
func (c *Client) RevokeAdminToken(ctx context.Context, name string) error {
	return c.command(ctx, http.MethodDelete, "/admin-tokens/"+segment(name), nil)
}
