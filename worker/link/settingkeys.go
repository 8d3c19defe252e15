package link

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/internal/input/userinput"
)

// SettingKey is a field of Settings that belongs to the bot. A supervisor has it from a flag, and a key of the bot's
// replicated configuration overrides that flag on all supervisors.
type SettingKey struct {
	// Name is the key in the configuration.
	Name string
	// AtOnce means that a running copy follows a change. Otherwise a copy keeps the value of its start, because its
	// add-on or the replicated state has been told that value.
	AtOnce bool
	settingField
}

// settingField reads and writes one field of Settings as text.
type settingField struct {
	Set  func(s *Settings, value string) error
	Text func(s *Settings) string
}

// The names of the keys that contradict each other.
const (
	KeyOverlap   = "worker_overlap"
	KeyStandby   = "standby"
	KeyExclusive = "worker_exclusive"
)

// The names of the keys that nodes of 0.3 don't know.
const (
	KeyReplay         = "worker_replay"
	KeyRestartBlocked = "worker_restart_blocked"
)

// SettingKeys is the only list of those fields.
var SettingKeys = []SettingKey{
	{"worker_reruns", false, settingField{setReruns, rerunsText}},
	{"worker_match_by_order", false, switchField(func(s *Settings) *bool { return &s.MatchByOrder })},
	{KeyOverlap, false, switchField(func(s *Settings) *bool { return &s.Overlap })},
	{KeyExclusive, false, switchField(func(s *Settings) *bool { return &s.Exclusive })},
	{KeyStandby, false, switchField(func(s *Settings) *bool { return &s.Standby })},
	{"standby_stateless", false, switchField(func(s *Settings) *bool { return &s.StandbyStateless })},
	{"worker_pace", false, switchField(func(s *Settings) *bool { return &s.Pace })},
	{"worker_load_timeout", false, timeField(0, func(s *Settings) *int64 { return &s.LoadTimeoutMS })},
	{"worker_event_timeout", false, timeField(time.Millisecond, func(s *Settings) *int64 { return &s.EventTimeoutMS })},
	{KeyReplay, true, settingField{setReplay, replayText}},
	{"worker_start_timeout", true, timeField(time.Millisecond, func(s *Settings) *int64 { return &s.StartTimeoutMS })},
	{"worker_drain_timeout", true, timeField(time.Millisecond, func(s *Settings) *int64 { return &s.DrainTimeoutMS })},
	{"worker_quiet_timeout", true, timeField(0, func(s *Settings) *int64 { return &s.QuietTimeoutMS })},
	{"worker_canary", true, timeField(0, func(s *Settings) *int64 { return &s.CanaryMS })},
	{"worker_linger", true, timeField(0, func(s *Settings) *int64 { return &s.LingerMS })},
	{"worker_linger_voice", true, timeField(0, func(s *Settings) *int64 { return &s.VoiceLingerMS })},
	{"worker_defer", true, switchField(func(s *Settings) *bool { return &s.Defer })},
	{KeyRestartBlocked, true, switchField(func(s *Settings) *bool { return &s.RestartBlocked })},
}

// Flag returns the name of the flag that the key overrides.
func (k SettingKey) Flag() string { return strings.ReplaceAll(k.Name, "_", "-") }

func setReruns(s *Settings, value string) error {
	if !slices.Contains([]string{RerunsAuto, RerunsCrash, RerunsNever, RerunsAlways}, value) {
		return fmt.Errorf("invalid value %q: must be auto, never, crash or always", value)
	}
	s.Reruns = value
	return nil
}

func rerunsText(s *Settings) string { return cmp.Or(s.Reruns, RerunsCrash) }

func setReplay(s *Settings, value string) error {
	if !slices.Contains([]string{ReplayCurrent, ReplayAll, ReplayNone}, value) {
		return fmt.Errorf("invalid value %q: must be current, all or none", value)
	}
	s.Replay = value
	return nil
}

func replayText(s *Settings) string { return cmp.Or(s.Replay, ReplayAll) }

func switchField(of func(*Settings) *bool) settingField {
	return settingField{
		Set: func(s *Settings, value string) error {
			isOn, err := userinput.Bool(value)
			if err != nil {
				return fmt.Errorf("invalid value %q: must be true or false", value)
			}
			*of(s) = isOn
			return nil
		},
		Text: func(s *Settings) string { return strconv.FormatBool(*of(s)) },
	}
}

func timeField(least time.Duration, milliseconds func(*Settings) *int64) settingField {
	return settingField{
		Set: func(s *Settings, value string) error {
			d, err := userinput.Duration(value)
			if err != nil || d < least || d > 24*time.Hour {
				return fmt.Errorf("invalid duration %q: must be between %v and 24h", value, least)
			}
			*milliseconds(s) = d.Milliseconds()
			return nil
		},
		Text: func(s *Settings) string { return (time.Duration(*milliseconds(s)) * time.Millisecond).String() },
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
	i := slices.IndexFunc(SettingKeys, func(k SettingKey) bool { return k.Name == name })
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
		return fmt.Errorf("%s and worker_exclusive are mutually exclusive: set one of them to default", key.Name)
	}
	return nil
}

// With returns the settings that are in force if s has a supervisor's flags, and the bot's configuration has overrides.
// It skips a key or a value that only a newer version knows.
func (s Settings) With(overrides map[string]string) Settings {
	s.Exclusive = false // a supervisor always sends the opposite of Overlap
	for _, key := range SettingKeys {
		if value, isSet := overrides[key.Name]; isSet {
			_ = key.Set(&s, value) // an error leaves the field as it is
		}
	}
	if s.Exclusive {
		s.Overlap = false
		s.Standby = false
	}
	s.Exclusive = !s.Overlap
	return s
}

// Follow changes the settings of a running copy to those in force, as far as they take effect at once.
func (s *Settings) Follow(inForce *Settings) {
	for _, key := range SettingKeys {
		if key.AtOnce {
			_ = key.Set(s, key.Text(inForce)) // a value that a flag can't have is left as it is
		}
	}
}

// Texts returns the values by the names of their keys. It leaves out Exclusive, which follows from Overlap.
func (s *Settings) Texts() map[string]string {
	texts := make(map[string]string)
	for _, key := range SettingKeys {
		texts[key.Name] = key.Text(s)
	}
	delete(texts, KeyExclusive)
	return texts
}
