package config

import (
	"context"
	"slices"
	"strings"

	"github.com/clipperhouse/displaywidth"
	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/operator/setting"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/worker/link"
)

// This file has the keys of a bot that override flags of the nodes: how its worker restarts, and where its alerts go.

// overlapEffects are the values that turn the overlap off, which the running bot follows at once.
var overlapEffects = map[string]map[string]string{
	link.KeyOverlap:   {"false": setting.WithoutRestart},
	link.KeyExclusive: {"true": "immediately for the overlap, and for the standby " + setting.AtNextStart},
}

// WarnOfOverridden warns of the variables for nodes that have no effect if the bot has the setting of the same name.
func WarnOfOverridden(p *terminal.Printer, variables map[string]string) {
	warn := func(variable, key string) {
		if variables[variable] != "" {
			p.Warnf("%s has no effect while the bot has the setting %s; "+
				"`botnode config set` changes that setting, and restarts no node\n", variable, key)
		}
	}
	for _, row := range setting.Rows {
		if row.Scope == setting.OverridesFlag {
			warn(input.VariablePrefix+strings.ToUpper(row.Key), row.Key)
		}
	}
	warn(input.VariablePrefix+"ALERT_WEBHOOK_FILE", status.KeyAlertWebhook)
}

// getCommand returns `botnode config get`.
func (a configCommands) getCommand() *cobra.Command {
	return remote.Query(a.Caller, &cobra.Command{
		Use: "get [KEY...]", Short: "List the values in force, and where each comes from", Args: cobra.ArbitraryArgs,
		Long: "List all settings with the values in force. A key like worker_reruns that isn't set for the bot " +
			"has the value of each node's flag, or its default. " +
			"The URLs of alert_webhook and heartbeat_url are never shown.",
		Example: "  botnode config get\n  botnode config get worker_reruns",
	}, settingsInForce, a.showSettings)
}

// settingsInForce returns the values of some keys, or without any of all keys.
func settingsInForce(ctx context.Context, client *api.Client, keys []string) ([]api.Setting, error) {
	known := SettableKeys()
	for _, key := range keys {
		if !slices.Contains(known, key) && !strings.HasPrefix(key, cachePrefix) {
			return nil, terminal.Usagef("unknown key %q: %s", key, input.KeyHint(key, known))
		}
	}
	now, err := client.Config(ctx)
	if err != nil {
		return nil, err
	}
	config, err := decodeConfig(now.Config)
	if err != nil {
		return nil, err
	}
	st, err := client.Status(ctx, false)
	if err != nil {
		return nil, err
	}
	var all []api.Setting
	if i := slices.IndexFunc(st.Bots, func(b api.Bot) bool { return b.Name == now.Bot }); i >= 0 {
		all = st.Bots[i].Settings
	}
	for _, line := range Lines(config) {
		if !slices.ContainsFunc(all, func(s api.Setting) bool { return s.Key == line.key }) {
			all = append(all, api.Setting{Key: line.key, Value: line.value})
		}
	}
	all = withDefaults(all)
	slices.SortStableFunc(all, func(x, y api.Setting) int { return strings.Compare(x.Key, y.Key) })
	return selectSettings(all, keys), nil
}

// withDefaults gives each setting its default, and adds the keys that aren't set, with ValueDefault.
func withDefaults(all []api.Setting) []api.Setting {
	defaults := input.KeyDefaults()
	for key := range defaults {
		if !slices.ContainsFunc(all, func(s api.Setting) bool { return s.Key == key }) {
			all = append(all, api.Setting{Key: key, Value: input.ValueDefault})
		}
	}
	for i := range all {
		all[i].Default = defaults[all[i].Key]
	}
	return all
}

// selectSettings returns the settings of some keys, or all without any. A key that has no value gets ValueDefault.
func selectSettings(all []api.Setting, keys []string) (selected []api.Setting) {
	if len(keys) == 0 {
		return all
	}
	for _, key := range keys {
		before := len(selected)
		for _, s := range all {
			if s.Key == key || strings.HasPrefix(s.Key, key+".") {
				selected = append(selected, s)
			}
		}
		if len(selected) == before {
			selected = append(selected, api.Setting{Key: key, Value: input.ValueDefault})
		}
	}
	return selected
}

// widestValue keeps a long value, such as a list of intents, from making all rows of a table too wide.
const widestValue = 40

func (a configCommands) showSettings(all []api.Setting) {
	t := terminal.NewTable(a.Style, "key", "value", "from")
	for _, s := range all {
		from := "the bot's configuration"
		value := s.Value
		switch {
		case s.Value == input.ValueDefault && s.Default != "":
			value = s.Default
			from = "the default"
		case s.Value == input.ValueDefault:
			from = "not set"
		case len(s.Nodes) > 0 && s.Value == s.Default:
			from = "the default, on " + strings.Join(s.Nodes, ", ")
		case len(s.Nodes) > 0:
			from = "the flag, on " + strings.Join(s.Nodes, ", ")
		}
		if s.Running != "" {
			from += "; the running bot has " + s.Running + " until `botnode restart`"
		}
		if len(all) > 1 && displaywidth.String(value) > widestValue {
			value = displaywidth.TruncateString(value, widestValue, "") + "..."
			from += "; `botnode config get " + s.Key + "` shows all"
		}
		t.Add(s.Key, value, from)
	}
	a.Printf("%s", t)
}
