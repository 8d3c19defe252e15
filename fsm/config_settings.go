package fsm

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/operator/setting"
)

// This file applies the rows of package setting to a Config.

// field returns the field that has a member of the configuration's JSON, or the zero Value.
func (c *Config) field(member string) reflect.Value {
	for field, value := range reflect.ValueOf(c).Elem().Fields() {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name == member {
			return value
		}
	}
	return reflect.Value{}
}

// NeedsNewerRules returns the row of a setting that c has, and that the given rules lack.
func NeedsNewerRules(c *Config, rules uint64) (row setting.Row, found bool) {
	for _, row := range setting.Rows {
		if row.Rules > rules && c.has(row) {
			return row, true
		}
	}
	return row, false
}

// has reports whether a setting that not all rules have is set. The field of such a setting is zero by default.
func (c *Config) has(row setting.Row) (isSet bool) {
	switch member := row.StoredIn(); member {
	case "":
	case setting.SettingsField:
		_, isSet = c.Settings[row.Key]
	case setting.WorkerField:
		_, isSet = c.WorkerSettings[row.Key]
	default:
		isSet = !c.field(member).IsZero()
	}
	return isSet
}

// dropNewerSettings removes the settings that the given rules lack. An older node drops them because it doesn't know
// them, and all nodes must store the same.
func (c *Config) dropNewerSettings(rules uint64) {
	maps.DeleteFunc(c.Settings, func(key, _ string) bool {
		row, isKnown := setting.FindEntry(key)
		return !isKnown || row.Rules > rules
	})
	if len(c.Settings) == 0 {
		c.Settings = nil // as after a restore
	}
	for _, row := range setting.Rows {
		// A node that knows WorkerSettings keeps all of its entries, also those that it doesn't know.
		isFieldKnown := func(r setting.Row) bool { return r.Field == row.Field && r.Rules <= rules }
		if row.Field != "" && !slices.ContainsFunc(setting.Rows, isFieldKnown) {
			c.field(row.Field).SetZero()
		}
	}
}
