package status

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
)

// TestBotMissingInSettings has a shard of music on joe, who leads.
func TestBotMissingInSettings(t *testing.T) {
	both, other := []string{"mod", "music"}, []string{"mod"}
	for name, c := range map[string]struct {
		joe, mike []string
		says      string
	}{
		"all have it":        {both, both, ""},
		"none has it":        {other, other, "no node runs bot music"},
		"its owner lacks it": {other, both, "missing from `bots:` in the configuration file on these nodes: joe"},
		"another lacks it":   {both, other, ""},
		"no bots":            {nil, nil, ""},
		"one has no bots":    {nil, other, ""},
	} {
		f := finder{Facts: Facts{
			Status: &api.Status{Leader: &api.LeaderID{ID: "joe"},
				Shards: []api.Shard{{Bot: "music", Owner: "joe"}}},
			Reports: map[string]Report{"joe": {Bots: c.joe}, "mike": {Bots: c.mike}},
		}}
		found := f.notRun(&api.Bot{Name: "music", Layout: 1})
		if found != (c.says != "") || found && !strings.Contains(f.out[0].Message, c.says) {
			t.Errorf("%s: %+v", name, f.out)
		}
	}
}
