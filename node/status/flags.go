package status

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/worker/link"
)

// This file shows the settings that a bot has from the nodes' flags unless its configuration has them, and finds the
// flags on which the nodes disagree.

// The keys that override the flags of alerts.
const (
	KeyAlertWebhook   = "alert_webhook"
	KeyAlertErrorText = "alert_error_text"
)

// KeyHeartbeatURL is the key of the URL that is called while a bot is up. No flag stands for it.
const KeyHeartbeatURL = "heartbeat_url"

// Flags are the values that one node, or one `botnode run`, has for such keys. Bot is "" if they hold for all bots.
type Flags struct {
	Bot    string            `json:"bot,omitempty"`
	Name   string            `json:"name"`
	Values map[string]string `json:"values"`
	// Running has the earlier values that a process of the worker keeps.
	Running map[string]string `json:"running,omitempty"`
}

// AlertFlags describes a node's flags for alerts. A checksum tells the nodes' URLs apart without showing them.
func AlertFlags(node, url string, withText bool) Flags {
	webhook := fsm.WebhookOff
	if url != "" {
		webhook = fmt.Sprintf("%s (checksum %.3x)", redact.Hidden, sha256.Sum256([]byte(url)))
	}
	values := map[string]string{KeyAlertWebhook: webhook, KeyAlertErrorText: strconv.FormatBool(withText)}
	return Flags{Name: node, Values: values}
}

// ownSettings returns the values that a bot has in place of the nodes' flags.
func ownSettings(b *fsm.Bot) map[string]string {
	own := make(map[string]string)
	maps.Copy(own, b.Config.WorkerSettings)
	if withText := b.Config.AlertErrorText; withText != nil {
		own[KeyAlertErrorText] = strconv.FormatBool(*withText)
	}
	if url := b.AlertWebhook.URL; url == fsm.WebhookOff {
		own[KeyAlertWebhook] = url
	} else if url != "" {
		own[KeyAlertWebhook] = redact.Hidden
	}
	if b.Heartbeat.URL != "" {
		own[KeyHeartbeatURL] = redact.Hidden
	}
	return own
}

// Settings returns a bot's settings in force, sorted by key.
func Settings(b *fsm.Bot, reports map[string]Report) (all []api.Setting) {
	nodesByValue := make(map[string]groups)
	running := make(map[string]string)
	for _, id := range slices.Sorted(maps.Keys(reports)) {
		for _, flags := range reports[id].Flags {
			if flags.Bot != "" && flags.Bot != b.Name {
				continue
			}
			for key, value := range flags.Values {
				nodes := nodesByValue[key]
				nodes.add(value, flags.Name)
				nodesByValue[key] = nodes
			}
			maps.Copy(running, flags.Running)
		}
	}
	for key, value := range ownSettings(b) {
		nodesByValue[key] = groups{{key: value}}
	}
	for _, key := range slices.Sorted(maps.Keys(nodesByValue)) {
		for _, nodes := range nodesByValue[key] {
			all = append(all, api.Setting{Key: key, Value: nodes.key, Nodes: nodes.names, Running: running[key]})
		}
	}
	return all
}

// AddReplay notes whether a worker has no replay on any of its nodes, or a full one. w may be nil.
func AddReplay(w *api.Worker, settings []api.Setting) {
	has := func(replay string) bool {
		return slices.ContainsFunc(settings, func(s api.Setting) bool {
			return s.Key == link.KeyReplay && s.Value == replay
		})
	}
	if w != nil {
		w.NoReplay = has(link.ReplayNone)
		w.ReplaysAll = has(link.ReplayAll)
	}
}

// differingFlags reports each key for which the bot has no setting, and the nodes have different values.
func (f *finder) differingFlags(b *api.Bot) {
	var values groups
	for _, s := range b.Settings {
		values.add(s.Key, s.Value+" on "+strings.Join(s.Nodes, ", "))
	}
	for _, g := range values {
		if len(g.names) == 1 {
			continue
		}
		argument := g.key + "=VALUE"
		if g.key == KeyAlertWebhook {
			argument = g.key // the command asks for the URL
		}
		f.add("flags_differ", "give the bot one value with `botnode config set "+argument+"`",
			"%s of bot %s depends on the node, whose flags differ: %s", g.key, b.Name, strings.Join(g.names, "; "))
	}
}
