package cluster

import (
	"bytes"
	"encoding/json"
	"slices"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/setting"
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
			keys = append(keys, configKey(field))
		}
	}
	for field := range y {
		if _, both := x[field]; !both {
			keys = append(keys, configKey(field))
		}
	}
	slices.Sort(keys)
	return keys
}

// configKey returns the user-facing key for a field of a configuration's JSON.
func configKey(field string) string {
	for _, row := range setting.Rows {
		if row.Field == field {
			return row.Key
		}
	}
	return field
}

func fieldsOf(c fsm.Config) (out map[string]json.RawMessage) {
	if b, err := json.Marshal(c); err == nil {
		_ = json.Unmarshal(b, &out) // can't fail: b was just marshaled
	}
	for member, entries := range map[string]map[string]string{
		setting.WorkerField: c.WorkerSettings, setting.SettingsField: c.Settings,
	} {
		delete(out, member) // each of its entries is a key of its own
		for key, value := range entries {
			out[key] = json.RawMessage(value)
		}
	}
	return out
}
