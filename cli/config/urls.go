package config

import (
	"context"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/fsm"
)

// SettableKeys returns the keys that `config set` and `config get` know.
func SettableKeys() []string {
	return append(input.BotKeys(), input.WebhookKey.Name, input.HeartbeatKey.Name)
}

// takeSecretURLs takes the SecretURLKeys out of the arguments of `config set`, and returns their values by name. No
// error has a URL.
func (a configCommands) takeSecretURLs(
	ctx context.Context, args []string,
) (values map[string]string, rest []string, err error) {
	values = make(map[string]string)
	var asked []input.SecretURLKey
	for _, arg := range args {
		name, value, hasValue := strings.Cut(arg, "=")
		key, isSecret := input.FindSecretURLKey(name)
		switch {
		case isSecret && !hasValue:
			asked = append(asked, key)
		case isSecret && (value == fsm.WebhookOff || value == input.ValueDefault):
			values[name] = value
		case isSecret:
			return nil, nil, key.RefuseAsArgument()
		case name == "alert_webhook_file", strings.Contains(arg, "/webhooks/"):
			return nil, nil, input.WebhookKey.RefuseAsArgument()
		case strings.Contains(name, "://"): // a URL without a key
			return nil, nil, input.HeartbeatKey.RefuseAsArgument()
		default:
			rest = append(rest, arg)
		}
	}
	if len(asked) > 1 {
		return nil, nil, terminal.Usagef(
			"only one URL can be read at a time: run `botnode config set` once for each key")
	}
	for _, key := range asked {
		values[key.Name], err = a.readSecretURL(ctx, key)
	}
	return values, rest, err
}

func (a configCommands) readSecretURL(ctx context.Context, key input.SecretURLKey) (url string, err error) {
	if fd, hasTerminal := a.TerminalInput(); hasTerminal {
		url, err = a.PromptHidden(ctx, fd, key.Prompt)
	} else {
		url, err = a.ReadValue()
	}
	if err != nil {
		return "", err
	}
	url = strings.TrimSpace(url)
	if err := key.Check(url); err != nil {
		return "", terminal.Usagef("%s: %w", key.Name, err)
	}
	return url, nil
}

// setSecretURLs sends the values of takeSecretURLs to the cluster.
func (a configCommands) setSecretURLs(ctx context.Context, client *api.Client, values map[string]string) error {
	for _, key := range input.SecretURLKeys {
		if values[key.Name] == "" {
			continue
		}
		outcome, err := key.Send(ctx, client, values[key.Name])
		if err != nil {
			return err
		}
		a.Printf("%s %s; nothing is restarted\n", key.Name, outcome)
	}
	return nil
}
