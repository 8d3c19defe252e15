package controller

import (
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

func TestHistoryOfAPartHasOnlyItsGuilds(t *testing.T) {
	second, err := fsm.NewShardList([]int{1}, 2)
	if err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		part  fsm.ShardList
		event string
		guild discord.Snowflake
		want  bool
	}{
		"its own guild":          {second, discord.EventMessageCreate, 1 << 22, true},
		"another part's guild":   {second, discord.EventMessageCreate, 2 << 22, false},
		"a direct message":       {second, discord.EventMessageCreate, 0, false},
		"no message":             {second, discord.EventGuildCreate, 1 << 22, false},
		"a worker without parts": {fsm.ShardList{}, discord.EventMessageCreate, 2 << 22, true},
	} {
		entry := &fsm.Entry{Type: tc.event, Guild: tc.guild, Raw: []byte(`{"id":"1"}`)}
		if got := isHistoryOf(tc.part, entry); got != tc.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
