package api

import (
	"context"
	"net/http"
	"time"

	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/internal/operator/access"
)

// AdminRight says what the holder of an admin token may do. Compare rights with its method Covers.
type AdminRight = access.AdminRight

// The rights of an admin token.
const (
	AdminRead    = access.AdminRead    // read everything but secrets
	AdminOperate = access.AdminOperate // run the cluster, too: move, drain, configure
	AdminAll     = access.AdminAll     // also manage secrets and the cluster's membership
	AdminDeploy  = access.AdminDeploy  // read, and replace a worker's code and files; not part of AdminAll
)

// ParseAdminRight parses "read", "operator", "admin" or "deploy".
func ParseAdminRight(name string) (AdminRight, bool) { return access.ParseAdminRight(name) }

// Token is a token with which operators and their tools command the cluster.
type Token struct {
	Name      string `json:"name"`
	Right     string `json:"right"` // read, operator, admin or deploy
	CreatedMS int64  `json:"created_ms"`
	ExpiresMS int64  `json:"expires_ms"` // Unix milliseconds, 0 for never
	// Token is the secret itself. Only the response that creates it includes it.
	Token string `json:"token,omitempty"`
}

// MaxAdminTokenLife is the longest lifetime of a token that expires.
const MaxAdminTokenLife = 10 * 365 * 24 * time.Hour

// Session says what the sender of a request may do.
type Session struct {
	Right string `json:"right"` // read, operator, admin or deploy
	// Token is set if the sender presented a token or is logged in with one.
	Token bool `json:"token"`
	// Pass is a ticket with which the sender can log in at another node within the next two minutes. It is "" if the
	// nodes share no key.
	Pass string `json:"pass,omitempty"`
}

// AdminTokens lists the admin tokens.
func (c *Client) AdminTokens(ctx context.Context) (out []Token, err error) {
	return out, c.get(ctx, "/admin-tokens", nil, &out)
}

// CreateAdminToken creates an admin token and returns it; it is shown only once. A life of 0 means no
// expiry. After ErrUnknownOutcome the token may exist with its secret lost: revoke it and create another.
func (c *Client) CreateAdminToken(
	ctx context.Context, name string, right AdminRight, life time.Duration,
) (out Token, err error) {
	body := wire.AdminTokenRequest{Name: name, Right: right.String(), TTLSeconds: int64(life / time.Second)}
	return out, c.post(ctx, "/admin-tokens", body, &out)
}

// RevokeAdminToken invalidates an admin token.
func (c *Client) RevokeAdminToken(ctx context.Context, name string) error {
	return c.command(ctx, http.MethodDelete, "/admin-tokens/"+wire.Segment(name), nil)
}
