package api

import (
	"context"
	"net/http"
	"time"

	"github.com/botnode/botnode/admin/internal/wire"
)

// JoinToken is a token with which machines become nodes of a cluster with TLS.
type JoinToken struct {
	ID        string `json:"id"`
	ExpiresMS int64  `json:"expires_ms"` // Unix milliseconds
	Used      uint64 `json:"used"`       // nodes that were admitted with it
	// Outdated is set if the token predates a rotation of the cluster's keys. The token names the old certificate
	// authority, so a machine that uses the token won't trust the new authority.
	Outdated bool `json:"outdated,omitempty"`
	// Token is the secret itself. Only the response that creates it includes it.
	Token string `json:"token,omitempty"`
}

// The default and the maximum lifetime of a join token.
const (
	DefaultJoinTokenLife = time.Hour
	MaxJoinTokenLife     = 30 * 24 * time.Hour
)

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

// JoinTokens lists the join tokens.
func (c *Client) JoinTokens(ctx context.Context) (out []JoinToken, err error) {
	return out, c.get(ctx, "/join-tokens", nil, &out)
}

// CreateJoinToken makes a join token and returns it; it is shown only once.
func (c *Client) CreateJoinToken(ctx context.Context, life time.Duration) (out JoinToken, err error) {
	return out, c.post(ctx, "/join-tokens", wire.JoinTokenRequest{TTLSeconds: int64(life / time.Second)}, &out)
}

// RevokeJoinToken invalidates a join token. Nodes that joined with it stay.
func (c *Client) RevokeJoinToken(ctx context.Context, id string) error {
	return c.command(ctx, http.MethodDelete, "/join-tokens/"+wire.Segment(id), nil)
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
	var out wire.BackupKey
	return out.Key, c.get(ctx, "/tls/backup-key", nil, &out)
}

// BackupKeys is like BackupKey, but also returns the keys from before the cluster's last rotations.
func (c *Client) BackupKeys(ctx context.Context) ([]string, error) {
	var out wire.BackupKey
	if err := c.get(ctx, "/tls/backup-key", nil, &out); err != nil {
		return nil, err
	}
	return append(out.Older, out.Key), nil
}
