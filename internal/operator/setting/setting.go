// Package setting has one row for each setting of a bot, and the types of their values. The gates of the rules version,
// what a node keeps for an older client, the `config` commands and the reference all follow from the rows.
//
// The state machine reads the rows, so nothing here may depend on a clock or on the environment.
package setting

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Row declares a setting.
type Row struct {
	Key  string
	Type Type
	// Default holds while the key isn't set. It is a value of Type, or for the type Custom a description.
	Default string
	Scope   Scope
	// Rules is the first rules version that has the setting, or 0 if all have it.
	Rules uint64
	// Description is the reference's text. A row with the scope OverridesFlag needs none.
	Description string
	// Effect says when a change takes effect.
	Effect string
	// Field is the member of the configuration's JSON in which a version up to 0.4 has put the setting. A later setting
	// has none, and is an entry of the member "settings".
	Field string
}

// Scope says where a setting's value holds, and so where it is kept.
type Scope int

// The scopes.
const (
	Replicated    Scope = iota // in the bot's replicated configuration
	OverridesFlag              // like Replicated, but each node goes by its own flag while the key isn't set
	Secret                     // replicated by a command of its own; never in a file, an argument or an answer
	Local                      // only in a node's file
)

// The usual values of Row.Effect.
const (
	Immediately    = "immediately"
	WithoutRestart = "immediately; nothing is restarted"
	AtNextStart    = "at the bot's next start. A running bot keeps the old value until you run `botnode restart`"
)

// The members of the configuration's JSON that have several settings, as texts by their keys.
const (
	SettingsField = "settings"
	WorkerField   = "worker_settings"
)

// Find returns the row of a key.
func Find(key string) (row Row, found bool) {
	i := slices.IndexFunc(Rows, func(r Row) bool { return r.Key == key })
	if i < 0 {
		return row, false
	}
	return Rows[i], true
}

// FindEntry is like Find, but finds only the settings that are entries of a configuration's Settings.
func FindEntry(key string) (row Row, found bool) {
	row, found = Find(key)
	return row, found && row.StoredIn() == SettingsField
}

// StoredIn returns the member of the configuration's JSON that has the setting, or "" if it is kept elsewhere.
func (r Row) StoredIn() string {
	switch {
	case r.Scope == Secret || r.Scope == Local:
		return ""
	case r.Field == "":
		return SettingsField
	}
	return r.Field
}

// Flag returns the name of the flag that a row with the scope OverridesFlag overrides.
func (r Row) Flag() string { return strings.ReplaceAll(r.Key, "_", "-") }

// Of returns the value in force of a setting without a Field, given a configuration's Settings. It panics if the key is
// no such setting, which is a mistake in the calling code.
func Of(settings map[string]string, key string) Value {
	row, found := FindEntry(key)
	if !found {
		panic(fmt.Sprintf("setting: %q has no row, or is a field of the configuration", key))
	}
	if text, isSet := settings[key]; isSet {
		if value, err := row.Type.Parse(text); err == nil { // a newer version may allow more values
			return value
		}
	}
	return Value(row.Default)
}

// Check returns a copy of a configuration's Settings with each value in its usual spelling, or an error for an invalid
// value. It keeps an unknown key as it is, so that a client can configure a newer cluster.
func Check(settings map[string]string) (map[string]string, error) {
	checked := maps.Clone(settings)
	for _, row := range Rows {
		text, isSet := settings[row.Key]
		if !isSet || row.StoredIn() != SettingsField {
			continue
		}
		value, err := row.Type.Parse(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", row.Key, err)
		}
		checked[row.Key] = string(value)
	}
	return checked, nil
}
