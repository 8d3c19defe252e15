package input

import (
	"context"
	"slices"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node/status"
)

// cure says how the URL is given.
func (k SecretURLKey) cure() string {
	return "run `botnode config set " + k.Name + "` without a value, and give the URL at its prompt " +
		"or on standard input"
}

// RefuseAsArgument returns the error for a URL that was given on the command line, where others could see it.
func (k SecretURLKey) RefuseAsArgument() error {
	return terminal.Usagef("%s is a secret, so it is no argument: %s. The key's other values are off and default",
		k.what, k.cure())
}

// SecretURLKey is a key of a bot whose value is a secret URL. So the value is never an argument, or in a file.
type SecretURLKey struct {
	Name string
	// what names the value in errors, and prompt asks for it.
	what, Prompt string
	// Check returns an error that doesn't quote the URL.
	Check func(url string) error
	// Send takes a URL, fsm.WebhookOff or ValueDefault. outcome continues a sentence that begins with the key's name.
	Send func(ctx context.Context, client *api.Client, value string) (outcome string, err error)
}

// The keys whose values are secret URLs.
var (
	WebhookKey = SecretURLKey{
		Name: status.KeyAlertWebhook, what: "a webhook's URL", Prompt: "URL of the webhook (hidden): ",
		Check: checkWebhook, Send: sendWebhook,
	}
	HeartbeatKey = SecretURLKey{
		Name: status.KeyHeartbeatURL, what: "a heartbeat's URL", Prompt: "URL to call (hidden): ",
		Check: admin.CheckHeartbeatURL, Send: sendHeartbeatURL,
	}
	SecretURLKeys = []SecretURLKey{WebhookKey, HeartbeatKey}
)

// FindSecretURLKey returns the key with a name, if its value is a secret URL.
func FindSecretURLKey(name string) (key SecretURLKey, found bool) {
	i := slices.IndexFunc(SecretURLKeys, func(k SecretURLKey) bool { return k.Name == name })
	if i < 0 {
		return key, false
	}
	return SecretURLKeys[i], true
}

func checkWebhook(url string) error {
	_, err := admin.WebhookSecret(url)
	return err
}

func sendWebhook(ctx context.Context, client *api.Client, value string) (outcome string, err error) {
	switch value {
	case ValueDefault:
		return "is removed: only nodes that have a webhook of their own send alerts", client.DropAlertWebhook(ctx)
	case fsm.WebhookOff:
		return "is off: no alerts are sent", client.SetAlertWebhook(ctx, value)
	}
	return "is set: the next alerts go there", client.SetAlertWebhook(ctx, value)
}

func sendHeartbeatURL(ctx context.Context, client *api.Client, value string) (outcome string, err error) {
	if value == ValueDefault || value == fsm.WebhookOff {
		return "is removed: it is no longer called", client.DropHeartbeatURL(ctx)
	}
	return "is set: it is called once a minute while the bot is up", client.SetHeartbeatURL(ctx, value)
}
