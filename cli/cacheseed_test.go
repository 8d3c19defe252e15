package cli

import (
	"maps"
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/status"
)

type policies = map[string]fsm.CachePolicy

// TestProgramSeedsCaches: the file takes precedence, but only for the kinds that it names.
func TestProgramSeedsCaches(t *testing.T) {
	t.Parallel()
	asked, off := fsm.CachePolicy{Mode: "bounded", MaxCount: 500}, fsm.CachePolicy{Mode: "off"}
	for section, want := range map[string]policies{
		"{max_attempts: 3}":         {"messages": asked},
		"{caches: {emojis: off}}":   {"messages": asked, "emojis": off},
		"{caches: {messages: off}}": {"messages": off},
	} {
		p := Program{Program: node.Program{Caches: policies{"messages": asked}}}
		env := map[string]string{"BOTNODE_TOKEN": "a", "BOTNODE_CONFIG": write(t, "bots: {default: "+section+"}\n")}
		c, err := configOf(t, Options{Programs: []Program{p}}, env)
		must(t, err)
		seed := c.node.Bots[0].Seed
		if !maps.Equal(seed.Caches, want) {
			t.Errorf("%s: %v, want %v", section, seed.Caches, want)
		}
		if problems := status.CacheProblems(&status.Requirements{Caches: seed.Caches}, &seed); len(problems) > 0 {
			t.Errorf("%s: %v", section, problems)
		}
	}
}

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
		if err := setKeys(botConfig{Config: &c}, []string{setting}); err != nil {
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
		err := setKeys(botConfig{Config: &c}, []string{setting})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", setting, err, want)
		}
	}
}
