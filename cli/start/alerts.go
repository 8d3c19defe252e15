package start

import (
	"strings"

	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/node/alert"
)

// alerts reads the flags of the webhook, and returns the secret in its URL.
func (c *Config) alerts(fs *pflag.FlagSet) (secret string, err error) {
	path := input.Text(fs, "alert-webhook-file")
	if path == "" {
		return "", nil
	}
	if strings.Contains(path, "://") { // the error of a missing file would quote it
		return "", terminal.Usagef("--alert-webhook-file: the URL is a secret: put it in a file, and name that file")
	}
	url, err := input.ReadSecret(path)
	if err == nil {
		secret, err = admin.WebhookSecret(url)
	}
	if err != nil {
		return "", terminal.Usagef("--alert-webhook-file: %w", err)
	}
	c.Node.Alerts = alert.Options{URL: url, Text: input.BoolFlag(fs, "alert-error-text")}
	return secret, nil
}
