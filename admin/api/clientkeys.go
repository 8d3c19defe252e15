package api

import (
	"context"
	"net/http"

	"github.com/botnode/botnode/admin/internal/wire"
)

// ClientKey is a key that the proxy's clients present instead of the bot's token.
type ClientKey struct {
	Bot       string   `json:"bot"`
	Name      string   `json:"name"`
	Rights    []string `json:"rights"` // events, rest, read, catchup, defer
	CreatedMS int64    `json:"created_ms"`
	// Sessions counts the key's gateway sessions that can still be continued.
	Sessions int `json:"sessions"`
	// Key is the secret itself. Only the response that creates it includes it.
	Key string `json:"key,omitempty"`
}

// ClientKeys lists the bot's client keys.
func (c *Client) ClientKeys(ctx context.Context) (out []ClientKey, err error) {
	return out, c.get(ctx, "/client-keys", nil, &out)
}

// CreateClientKey creates a client key and returns it; it is shown only once. Without rights it gets
// "events" and "rest". After ErrUnknownOutcome the key may exist with its secret lost: revoke it and create another.
func (c *Client) CreateClientKey(ctx context.Context, name string, rights ...string) (out ClientKey, err error) {
	return out, c.post(ctx, "/client-keys", wire.ClientKeyRequest{Name: name, Rights: rights}, &out)
}

// RevokeClientKey invalidates a client key and ends its sessions.
func (c *Client) RevokeClientKey(ctx context.Context, name string) error {
	return c.command(ctx, http.MethodDelete, "/client-keys/"+wire.Segment(name), nil)
}
