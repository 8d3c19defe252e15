package cli

import (
	"maps"
	"testing"

	"github.com/botnode/botnode/cli/start"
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
		p := start.Program{Program: node.Program{Caches: policies{"messages": asked}}}
		env := map[string]string{"BOTNODE_TOKEN": "a", "BOTNODE_CONFIG": write(t, "bots: {default: "+section+"}\n")}
		c, err := configOf(t, Options{Programs: []start.Program{p}}, env)
		must(t, err)
		seed := c.Node.Bots[0].Seed
		if !maps.Equal(seed.Caches, want) {
			t.Errorf("%s: %v, want %v", section, seed.Caches, want)
		}
		if problems := status.CacheProblems(&status.Requirements{Caches: seed.Caches}, &seed); len(problems) > 0 {
			t.Errorf("%s: %v", section, problems)
		}
	}
}
