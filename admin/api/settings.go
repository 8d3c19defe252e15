package api

import (
	"context"
	"net/http"

	"github.com/botnode/botnode/admin/internal/wire"
)

// Setting is the value in force of a key that overrides a flag of the nodes, such as worker_reruns. If the key isn't
// set, and the nodes' flags differ, there is one Setting for each of their values.
type Setting struct {
	Key   string `json:"key"`
	Value string `json:"value"` // never a webhook's URL
	// Nodes are the nodes, and the hosts of `botnode run`, whose flags or defaults give the value. They are empty if
	// the value is the bot's own setting.
	Nodes []string `json:"nodes,omitempty"`
	// Running is an earlier value that a process of the worker keeps until it is restarted, or "".
	Running string `json:"running,omitempty"`
	// Default describes the value that holds if nobody sets the key. Only `botnode config get` fills it in.
	Default string `json:"default,omitempty"`
}

// SetAlertWebhook sends the bot's alerts to the URL of a Discord webhook, or with "off" nowhere.
func (c *Client) SetAlertWebhook(ctx context.Context, url string) error {
	return c.command(ctx, http.MethodPost, "/alert-webhook", wire.URLRequest{URL: url})
}

// DropAlertWebhook removes the bot's webhook, so that each node's --alert-webhook-file counts again.
func (c *Client) DropAlertWebhook(ctx context.Context) error {
	return c.command(ctx, http.MethodDelete, "/alert-webhook", nil)
}

// SetHeartbeatURL has a URL called once a minute while the bot is up.
func (c *Client) SetHeartbeatURL(ctx context.Context, url string) error {
	return c.command(ctx, http.MethodPost, "/heartbeat-url", wire.URLRequest{URL: url})
}

// DropHeartbeatURL ends the calls of SetHeartbeatURL.
func (c *Client) DropHeartbeatURL(ctx context.Context) error {
	return c.command(ctx, http.MethodDelete, "/heartbeat-url", nil)
}
