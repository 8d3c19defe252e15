package cluster

import (
	"bytes"
	"encoding/json"
	"slices"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
)

// logConfigDiff logs where this node's flags and program differ from a bot's replicated configuration, which takes
// precedence. It leaves out the intents and Discord's address, since every node logs those differences itself.
func (l *Leader) logConfigDiff(b *BotSeed, current *fsm.Config) {
	if keys := differing(*current, b.Config); len(keys) > 0 {
		l.o.Log.Info("some of this node's bot settings are ignored, because the cluster stores different values; "+
			"to change them, use `botnode config set`",
			zap.String("bot", b.Name), zap.String("code", "config_differs"), zap.Strings("keys", keys))
	}
}

// differing lists the keys in which two configurations differ, except for the intents and Discord's
// address.
func differing(a, b fsm.Config) (keys []string) {
	a.Intents, b.Intents = 0, 0
	a.API, b.API = "", ""
	x := fieldsOf(a)
	y := fieldsOf(b)
	for field := range x {
		if !bytes.Equal(x[field], y[field]) {
			keys = append(keys, ConfigKey(field))
		}
	}
	for field := range y {
		if _, both := x[field]; !both {
			keys = append(keys, ConfigKey(field))
		}
	}
	slices.Sort(keys)
	return keys
}

// ConfigKey returns the user-facing key for a field of a configuration's JSON.
func ConfigKey(field string) string {
	switch field {
	case "api":
		return "discord_api"
	case "failback_after_ms":
		return "failback_after"
	case "retain_ms":
		return "retain_time"
	case "catch_up_ms":
		return "catch_up_time"
	case "event_delay_ms":
		return "event_delay"
	}
	return field
}

func fieldsOf(c fsm.Config) (out map[string]json.RawMessage) {
	if b, err := json.Marshal(c); err == nil {
		_ = json.Unmarshal(b, &out) // can't fail: b was just marshaled
	}
	delete(out, "worker_settings") // each of them is a key of its own
	for key, value := range c.WorkerSettings {
		out[key] = json.RawMessage(value)
	}
	return out
}
