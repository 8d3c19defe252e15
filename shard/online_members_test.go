package shard

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

func TestEachMissingOnlineMemberIsAskedForOnce(t *testing.T) {
	var presences []string
	for user := 1; user <= 151; user++ {
		presences = append(presences, fmt.Sprintf(`{"user":{"id":"%d"}}`, user))
	}
	m, p := newTestManager(t)
	connectWithGuilds(p, discord.IntentsAll,
		`{"id":"1","members":[{"user":{"id":"1"}}],"presences":[{"user":{"id":"1"}}]}`,
		`{"id":"2","members":[{"user":{"id":"1"}}],"presences":[`+strings.Join(presences, ",")+`]}`)
	var search onlineMembers
	var requests []string
	for second := range 60 {
		m.o.Machine.View(func(_ uint64, s *fsm.State) {
			if d := search.nextRequest(s.Bot("default"), onlyShard, time.Unix(int64(second), 0)); d != nil {
				users := strings.Split(string(jsonscan.Get(d, "user_ids")), ",")
				requests = append(requests, fmt.Sprintf("%s: %d from %s", jsonscan.Get(d, "guild_id"), len(users), users[0]))
			}
		})
	}
	if got, want := strings.Join(requests, "; "), `"2": 100 from ["2"; "2": 50 from ["102"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
