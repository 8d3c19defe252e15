package link

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/botnode/botnode/internal/operator/setting"
)

// SettingKey is a field of Settings that belongs to the bot. A supervisor has it from a flag, and a key of the bot's
// replicated configuration overrides that flag on all supervisors.
type SettingKey struct {
	setting.Row
	settingField
}

// settingField reads and writes one field of Settings.
type settingField struct {
	assign func(s *Settings, value setting.Value)
	Text   func(s *Settings) string
}

// The names of the keys that contradict each other.
const (
	KeyOverlap   = "worker_overlap"
	KeyStandby   = "standby"
	KeyExclusive = "worker_exclusive"
)

// The names of further keys that the code refers to.
const (
	KeyReplay         = "worker_replay"
	KeyRestartBlocked = "worker_restart_blocked"
)

// settingFields has the field for each of those keys.
var settingFields = map[string]settingField{
	"worker_reruns":         wordField(RerunsCrash, func(s *Settings) *string { return &s.Reruns }),
	"worker_match_by_order": switchField(func(s *Settings) *bool { return &s.MatchByOrder }),
	KeyOverlap:              switchField(func(s *Settings) *bool { return &s.Overlap }),
	KeyExclusive:            switchField(func(s *Settings) *bool { return &s.Exclusive }),
	KeyStandby:              switchField(func(s *Settings) *bool { return &s.Standby }),
	"standby_stateless":     switchField(func(s *Settings) *bool { return &s.StandbyStateless }),
	"worker_pace":           switchField(func(s *Settings) *bool { return &s.Pace }),
	"worker_load_timeout":   timeField(func(s *Settings) *int64 { return &s.LoadTimeoutMS }),
	"worker_event_timeout":  timeField(func(s *Settings) *int64 { return &s.EventTimeoutMS }),
	KeyReplay:               wordField(ReplayAll, func(s *Settings) *string { return &s.Replay }),
	"worker_start_timeout":  timeField(func(s *Settings) *int64 { return &s.StartTimeoutMS }),
	"worker_drain_timeout":  timeField(func(s *Settings) *int64 { return &s.DrainTimeoutMS }),
	"worker_quiet_timeout":  timeField(func(s *Settings) *int64 { return &s.QuietTimeoutMS }),
	"worker_canary":         timeField(func(s *Settings) *int64 { return &s.CanaryMS }),
	"worker_linger":         timeField(func(s *Settings) *int64 { return &s.LingerMS }),
	"worker_linger_voice":   timeField(func(s *Settings) *int64 { return &s.VoiceLingerMS }),
	"worker_defer":          switchField(func(s *Settings) *bool { return &s.Defer }),
	KeyRestartBlocked:       switchField(func(s *Settings) *bool { return &s.RestartBlocked }),
}

// SettingKeys lists the keys, in the order of their rows.
var SettingKeys = settingKeys()

func settingKeys() (keys []SettingKey) {
	for _, row := range setting.Rows {
		if row.Field == setting.WorkerField {
			keys = append(keys, SettingKey{row, settingFields[row.Key]})
		}
	}
	return keys
}

// Set gives the key's field a value, or leaves it as it is and returns an error.
func (k SettingKey) Set(s *Settings, text string) error {
	value, err := k.Type.Parse(text)
	if err == nil {
		k.assign(s, value)
	}
	return err
}

// wordField takes the word for which an empty field stands.
func wordField(ifEmpty string, of func(*Settings) *string) settingField {
	return settingField{
		assign: func(s *Settings, value setting.Value) { *of(s) = string(value) },
		Text:   func(s *Settings) string { return cmp.Or(*of(s), ifEmpty) },
	}
}

func switchField(of func(*Settings) *bool) settingField {
	return settingField{
		assign: func(s *Settings, value setting.Value) { *of(s) = value.Bool() },
		Text:   func(s *Settings) string { return strconv.FormatBool(*of(s)) },
	}
}

func timeField(milliseconds func(*Settings) *int64) settingField {
	return settingField{
		assign: func(s *Settings, value setting.Value) { *milliseconds(s) = value.Duration().Milliseconds() },
		Text:   func(s *Settings) string { return (time.Duration(*milliseconds(s)) * time.Millisecond).String() },
	}
}

// ContradictsExclusive returns the key that asks for a second process although Exclusive is set, if there is one.
func (s *Settings) ContradictsExclusive() (key SettingKey, found bool) {
	switch {
	case s.Exclusive && s.Overlap:
		return findKey(KeyOverlap)
	case s.Exclusive && s.Standby:
		return findKey(KeyStandby)
	}
	return key, false
}

func findKey(name string) (key SettingKey, found bool) {
	i := slices.IndexFunc(SettingKeys, func(k SettingKey) bool { return k.Key == name })
	if i < 0 {
		return key, false
	}
	return SettingKeys[i], true
}

// CheckOverrides returns an error unless overrides has only names of SettingKeys, with values that fit together.
func CheckOverrides(overrides map[string]string) error {
	var s Settings
	for _, name := range slices.Sorted(maps.Keys(overrides)) {
		key, found := findKey(name)
		if !found {
			return fmt.Errorf("unknown key %q among the worker's settings", name)
		}
		if err := key.Set(&s, overrides[name]); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	if _, isSet := overrides[KeyExclusive]; isSet && !s.Exclusive {
		return errors.New("worker_exclusive: false would change nothing; " +
			"set worker_overlap=true for an overlap, or worker_exclusive=default to remove the setting")
	}
	if key, found := s.ContradictsExclusive(); found {
		return fmt.Errorf("%s and worker_exclusive are mutually exclusive: set one of them to default", key.Key)
	}
	return nil
}

// With returns the settings that are in force if s has a supervisor's flags, and the bot's configuration has overrides.
// It skips a key or a value that only a newer version knows.
func (s Settings) With(overrides map[string]string) Settings {
	s.Exclusive = false // the flag has had its effect on Overlap and Standby
	for _, key := range SettingKeys {
		if value, isSet := overrides[key.Key]; isSet {
			_ = key.Set(&s, value) // an error leaves the field as it is
		}
	}
	if s.Exclusive {
		s.Overlap = false
		s.Standby = false
	}
	return s
}

// Follow changes the settings of a running copy to those in force, as far as they take effect at once. A copy
// keeps the other values of its start, because its add-on or the replicated state has been told those values.
func (s *Settings) Follow(inForce *Settings) {
	for _, key := range SettingKeys {
		if key.Effect != setting.AtNextStart {
			_ = key.Set(s, key.Text(inForce)) // a value that a flag can't have is left as it is
		}
	}
}

// Texts returns the values by the names of their keys. It leaves out Exclusive, which only turns other keys off.
func (s *Settings) Texts() map[string]string {
	texts := make(map[string]string)
	for _, key := range SettingKeys {
		texts[key.Key] = key.Text(s)
	}
	delete(texts, KeyExclusive)
	return texts
}
