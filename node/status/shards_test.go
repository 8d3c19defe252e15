package status

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
)

// problemOf returns what the status says of a bot and its shards under a code.
func problemOf(code string, b api.Bot, shards ...api.Shard) (p api.Problem) {
	f := finder{Facts: Facts{Status: &api.Status{Shards: shards}}}
	f.shards(&b)
	for _, found := range f.out {
		if found.Code == code {
			p = found
		}
	}
	return p
}

// TestCrowdedShards: four fifths of what Discord allows are too many, unless more shards are on
// their way.
func TestCrowdedShards(t *testing.T) {
	b := api.Bot{Name: "default", Layout: 3, Fullest: 1999}
	if p := problemOf("shards_crowded", b); p.Code != "" {
		t.Errorf("with 1,999 guilds: %s", p.Message)
	}
	b.Fullest = 2000
	if p := problemOf("shards_crowded", b); !strings.Contains(p.Message, "2000 guilds") || p.Hint != "add shards with `botnode reshard --to 6`" {
		t.Errorf("with 2,000 guilds: %+v", p)
	}
	b.GrowingTo = 6
	if p := problemOf("shards_crowded", b); p.Code != "" {
		t.Errorf("while it gets more: %s", p.Message)
	}
}

// TestLackingShards: the first one and what it lacks are named, the others counted.
func TestLackingShards(t *testing.T) {
	b := api.Bot{Name: "default", Layout: 3}
	shards := []api.Shard{
		{Bot: "other", ID: 7, Lacks: []string{"TYPING_START"}}, {Bot: "default", ID: 0},
		{Bot: "default", ID: 1, Lacks: []string{"INTERACTION_CREATE", "MESSAGE_CREATE"}},
	}
	if p := problemOf("events_missing", b, shards[:2]...); p.Code != "" {
		t.Errorf("none of the bot's: %s", p.Message)
	}
	if p := problemOf("events_missing", b, shards...); !strings.HasSuffix(p.Message, "shard 1 is connected but no longer receives INTERACTION_CREATE, MESSAGE_CREATE, though other shards do") ||
		!strings.HasPrefix(p.Hint, "run `botnode shard renew 1`") {
		t.Errorf("%+v", p)
	}
	shards = append(shards, api.Shard{Bot: "default", ID: 2, Lacks: []string{"MESSAGE_CREATE"}})
	if p := problemOf("events_missing", b, shards...); !strings.HasSuffix(p.Message, "; 2 shards are affected") {
		t.Errorf("%+v", p)
	}
}
