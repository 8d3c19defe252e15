package controller

import (
	"fmt"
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

func TestHistoryFitsTheLibrarysCache(t *testing.T) {
	const messages = 12_000
	deletions := []*fsm.Entry{
		{Type: discord.EventMessageDelete, Raw: []byte(`{"id":"11990"}`)},
		{Type: discord.EventMessageDeleteBulk, Raw: []byte(`{"ids":["11991","11992"]}`)},
	}
	for name, tc := range map[string]struct {
		cacheSize, channels int
		later               []*fsm.Entry
		want                int
	}{
		"unknown size, one channel": {0, 1, nil, newestMessages},
		"unknown size, 20 channels": {0, 20, nil, 20 * messagesPerChannel},
		"discord.py's default":      {1000, 20, nil, 1000},
		"a larger cache":            {5000, 1, nil, 5000},
		"a huge cache":              {1 << 30, 1, nil, maxMessages},
		"deletions make room":       {1000, 20, deletions, 1003},
	} {
		var entries []*fsm.Entry
		for id := 1; id <= messages; id++ {
			raw := fmt.Appendf(nil, `{"id":"%d","channel_id":"%d"}`, id, 1+id%tc.channels)
			entries = append(entries, &fsm.Entry{Type: discord.EventMessageCreate, Raw: raw})
		}
		cached := cachedMessages(append(entries, tc.later...), tc.cacheSize)
		if len(cached) != tc.want || !cached[messages] || !cached[uint64(messages-tc.want+1)] {
			t.Errorf("%s: %d messages, want the newest %d", name, len(cached), tc.want)
		}
	}
}
