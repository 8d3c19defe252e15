package status

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/admin"
)

// TestBotMissingInSettings has a shard of music on joe, who leads.
func TestBotMissingInSettings(t *testing.T) {
	both, other := []string{"mod", "music"}, []string{"mod"}
	for name, c := range map[string]struct {
		joe, mike []string
		says      string
	}{
		"all have it":         {both, both, ""},
		"none has it":         {other, other, "no node runs bot music"},
		"its owner lacks it":  {other, both, "in their settings: joe"},
		"another lacks it":    {both, other, ""},
		"older nodes":         {nil, nil, ""},
		"an older one may do": {nil, other, ""},
	} {
		f := finder{Facts: Facts{
			Status: &admin.Status{Leader: &admin.LeaderID{ID: "joe"},
				Shards: []admin.Shard{{Bot: "music", Owner: "joe"}}},
			Reports: map[string]Report{"joe": {Bots: c.joe}, "mike": {Bots: c.mike}},
		}}
		found := f.notRun(&admin.Bot{Name: "music", Layout: 1})
		if found != (c.says != "") || found && !strings.Contains(f.out[0].Message, c.says) {
			t.Errorf("%s: %+v", name, f.out)
		}
	}
}
