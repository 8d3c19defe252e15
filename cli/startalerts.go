package cli

import (
	"strings"

	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/node/alert"
)

// alerts reads the flags of the webhook, and returns the secret in its URL.
func (c *startConfig) alerts(fs *pflag.FlagSet) (secret string, err error) {
	path := text(fs, "alert-webhook-file")
	if path == "" {
		return "", nil
	}
	if strings.Contains(path, "://") { // the error of a missing file would quote it
		return "", usagef("--alert-webhook-file: the URL is a secret: put it in a file, and name that file")
	}
	url, err := readSecret(path)
	if err == nil {
		secret, err = admin.WebhookSecret(url)
	}
	if err != nil {
		return "", usagef("--alert-webhook-file: %w", err)
	}
	c.node.Alerts = alert.Options{URL: url, Text: boolFlag(fs, "alert-error-text")}
	return secret, nil
}
