package config

import (
	"maps"
	"strings"
	"testing"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node/status"
)

type policies = map[string]fsm.CachePolicy

// TestHintSwitchesACacheOn: the command in the hint of caches_differ gives the policy that was asked for.
func TestHintSwitchesACacheOn(t *testing.T) {
	t.Parallel()
	for _, want := range []fsm.CachePolicy{
		{Mode: "on"},
		{Mode: "bounded", MaxCount: 500},
		{Mode: "bounded", MaxBytes: 1 << 30, Filter: `author.username != "ann"`},
	} {
		c := fsm.DefaultConfig()
		c.Caches = policies{"emojis": {Mode: "off"}}
		program := &status.Requirements{Caches: policies{"messages": want}}
		hint := status.CacheProblems(program, &c)[0].Hint
		setting := strings.Trim(strings.TrimPrefix(strings.Split(hint, "`")[1], "botnode config set "), "'")
		if err := SetKeys(input.BotConfig{Config: &c}, []string{setting}); err != nil {
			t.Fatalf("%s: %v", hint, err)
		}
		if !maps.Equal(c.Caches, policies{"emojis": {Mode: "off"}, "messages": want}) {
			t.Errorf("%s: %v", hint, c.Caches)
		}
	}
	for setting, want := range map[string]string{
		"caches.emoji=on": `did you mean "emojis"`, "caches.messages=": "on, off",
		"caches.messages={":         "invalid policy",
		"caches.messages={max: -1}": "must not be negative",
	} {
		c := fsm.DefaultConfig()
		err := SetKeys(input.BotConfig{Config: &c}, []string{setting})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", setting, err, want)
		}
	}
}
