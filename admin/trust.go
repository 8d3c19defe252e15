package admin

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/trust"
)

// JoinToken is a token with which machines become nodes of a cluster with TLS.
type JoinToken struct {
	ID        string `json:"id"`
	ExpiresMS int64  `json:"expires_ms"` // Unix milliseconds
	Used      uint64 `json:"used"`       // nodes that were admitted with it
	// Outdated is set if the token predates a rotation of the cluster's keys. It names the old
	// authority, and a machine that uses it trusts no other.
	Outdated bool `json:"outdated,omitempty"`
	// Token is the secret itself. Only the response that creates it includes it.
	Token string `json:"token,omitempty"`
}

// TLS describes the certificates that authenticate the cluster's nodes.
type TLS struct {
	Enabled bool   `json:"enabled"`
	Epoch   uint64 `json:"epoch"` // epoch of the keys in use
	// Next is the epoch of the new keys during a rotation, else 0.
	Next        uint64         `json:"next"`
	Authorities []TLSAuthority `json:"authorities"`
	Members     []TLSMember    `json:"members"`
}

// TLSAuthority signs nodes' certificates.
type TLSAuthority struct {
	Epoch       uint64 `json:"epoch"`
	Fingerprint string `json:"fingerprint"` // SHA-256, URL-safe base64
	Certificate string `json:"certificate"` // PEM
}

// TLSMember is a node with a certificate.
type TLSMember struct {
	ID          string    `json:"id"`
	Holds       uint64    `json:"holds"`       // the newest epoch whose keys it holds
	Certificate uint64    `json:"certificate"` // the epoch of its certificate's authority
	NotAfter    time.Time `json:"not_after"`
	// Behind is set while a rotation waits for this node.
	Behind bool `json:"behind,omitempty"`
}

// The default and the maximum lifetime of a join token.
const (
	DefaultJoinTokenLife = time.Hour
	MaxJoinTokenLife     = 30 * 24 * time.Hour
)

// Secrets manages the nodes' credentials and encryption keys.
type Secrets interface {
	// CreateJoinToken creates a join token with the given lifetime. The cluster keeps only its hash.
	CreateJoinToken(ctx context.Context, life time.Duration) (JoinToken, error)
	// TLS shows the nodes' certificates.
	TLS() TLS
	// RotateTLS begins the replacement of the cluster's keys.
	RotateTLS(ctx context.Context) error
	// BackupKey returns the key that opens the cluster's backups.
	BackupKey() (string, error)
}

type joinTokenRequest struct {
	TTLSeconds int64 `json:"ttl_s"`
}

// secretRoutes manage the nodes' credentials and encryption keys.
type secretRoutes struct{ Secrets }

func (r secretRoutes) createJoinToken(q *request) error {
	var b joinTokenRequest
	if err := q.body(&b); err != nil {
		return err
	}
	life := time.Duration(b.TTLSeconds) * time.Second
	if b.TTLSeconds == 0 {
		life = DefaultJoinTokenLife
	}
	if life < time.Second || life > MaxJoinTokenLife {
		return WithHint(fmt.Errorf("%w: a join token can't hold for %s", ErrBadRequest, life), "choose a second to 30 days")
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
	out := []JoinToken{}
	q.state.View(func(st *fsm.State) {
		for _, t := range st.Trust().JoinTokens() {
			out = append(out, JoinTokenOf(t, st.Trust().Epoch))
		}
	})
	return q.json(out)
}

// JoinTokenOf describes a join token. inUse is the epoch of the current authority.
func JoinTokenOf(t fsm.JoinToken, inUse uint64) JoinToken {
	return JoinToken{ID: t.ID, ExpiresMS: t.Expires, Used: t.Used, Outdated: trust.JoinTokenEpoch(t.ID) < inUse}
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

func (r secretRoutes) getBackupKey(q *request) error {
	key, err := r.BackupKey()
	if err != nil {
		return err
	}
	return q.json(backupKey{key})
}

type backupKey struct {
	Key string `json:"key"`
}

// JoinTokens lists the join tokens.
func (c *Client) JoinTokens(ctx context.Context) (out []JoinToken, err error) {
	return out, c.get(ctx, "/join-tokens", nil, &out)
}

// CreateJoinToken makes a join token and returns it; it is shown only once.
func (c *Client) CreateJoinToken(ctx context.Context, life time.Duration) (out JoinToken, err error) {
	return out, c.post(ctx, "/join-tokens", joinTokenRequest{TTLSeconds: int64(life / time.Second)}, &out)
}

// RevokeJoinToken invalidates a join token. Nodes that joined with it stay.
func (c *Client) RevokeJoinToken(ctx context.Context, id string) error {
	return c.command(ctx, http.MethodDelete, "/join-tokens/"+segment(id), nil)
}

// TLS shows the cluster's certificates.
func (c *Client) TLS(ctx context.Context) (out TLS, err error) {
	return out, c.get(ctx, "/tls", nil, &out)
}

// RotateTLS begins the replacement of the cluster's keys; TLS shows its progress.
func (c *Client) RotateTLS(ctx context.Context) error {
	return c.command(ctx, http.MethodPost, "/tls/rotate", nil)
}

// BackupKey returns the key that opens the cluster's backups.
func (c *Client) BackupKey(ctx context.Context) (string, error) {
	var out backupKey
	return out.Key, c.get(ctx, "/tls/backup-key", nil, &out)
}
