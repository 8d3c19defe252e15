package admin

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/transport"
)

// urlRoutes change a setting of a bot that is a secret URL. No route returns the URL.
type urlRoutes struct {
	log   *zap.Logger
	key   string
	check func(address string) error
	// command returns the command that gives a bot a URL, or none.
	command func(b *fsm.Bot, address string) fsm.Command
}

func webhookRoutes(log *zap.Logger) urlRoutes {
	return urlRoutes{log, "alert_webhook", checkWebhook, webhookCommand}
}

func heartbeatRoutes(log *zap.Logger) urlRoutes {
	return urlRoutes{log, "heartbeat_url", CheckHeartbeatURL, heartbeatCommand}
}

func webhookCommand(b *fsm.Bot, address string) fsm.Command {
	return &fsm.SetAlertWebhook{Bot: b.Name, Rev: b.AlertWebhook.Rev, URL: address}
}

func heartbeatCommand(b *fsm.Bot, address string) fsm.Command {
	return &fsm.SetHeartbeat{SetAlertWebhook: fsm.SetAlertWebhook{Bot: b.Name, Rev: b.Heartbeat.Rev, URL: address}}
}

func (r urlRoutes) set(q *request) error {
	var body wire.URLRequest
	if err := q.body(&body); err != nil {
		return err
	}
	if err := r.check(body.URL); err != nil {
		return fmt.Errorf("%w: %w", errs.ErrBadRequest, err)
	}
	return r.change(q, body.URL)
}

func (r urlRoutes) drop(q *request) error { return r.change(q, "") }

func (r urlRoutes) change(q *request, address string) error {
	var cmd fsm.Command
	bot, err := q.viewCommitted(func(b *fsm.Bot) error {
		cmd = r.command(b, address)
		return nil
	})
	if err != nil {
		return err
	}
	ctx, cancel := q.command()
	defer cancel()
	if _, err = q.state.Command(ctx, cmd); err == nil {
		r.log.Info(r.key+" changed by an operator", zap.String("bot", bot), zap.String("by", q.sender()))
	}
	return q.done(err)
}

// CheckHeartbeatURL checks a value of heartbeat_url. The error doesn't quote the URL. Plain http is allowed, because
// a monitor in the owner's own network often has no certificate.
func CheckHeartbeatURL(address string) error {
	u, err := url.Parse(address)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
	if !isHTTP || u.Hostname() == "" || strings.Contains(address, " ") {
		return errors.New("expected one http or https URL, such as the ping URL of Healthchecks " +
			"or the push URL of Uptime Kuma")
	}
	return nil
}

func checkWebhook(address string) (err error) {
	if address != fsm.WebhookOff {
		_, err = WebhookSecret(address)
	}
	return err
}

// WebhookSecret checks a webhook's URL, and returns its token. The error doesn't quote the URL.
func WebhookSecret(address string) (token string, err error) {
	u, err := url.Parse(address)
	if err == nil && u.Host != "" && keepsTokenSecret(u) {
		_, rest, _ := strings.Cut(u.Path, "/webhooks/")
		_, token, _ = strings.Cut(rest, "/")
	}
	if token == "" {
		return "", errors.New("expected a URL like https://discord.com/api/webhooks/ID/TOKEN, with https: " +
			"copy it from the channel's settings, under Integrations")
	}
	return token, nil
}

// keepsTokenSecret reports whether requests to a URL are encrypted, or stay on this machine.
func keepsTokenSecret(u *url.URL) bool {
	if u.Scheme == "http" {
		return transport.IsLoopback(u.Hostname())
	}
	return u.Scheme == "https"
}
