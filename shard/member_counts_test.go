package shard

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

var onlyShard = fsm.ShardKey{Layout: 1}

// connectWithGuilds gives the bot "default" a session with these guilds.
func connectWithGuilds(p *fakeProposer, intents discord.Intents, guilds ...string) {
	p.do(&fsm.Rules{N: fsm.KnownRules})
	p.do(&fsm.Configure{Bot: "default", Config: []byte(`{"caches":{"presences":{"mode":"on"}}}`)})
	p.do(&fsm.Layout{Bot: "default", Total: 1})
	p.do(&fsm.Grant{Bot: "default", Shard: onlyShard, To: refJoe})
	p.do(&fsm.Ready{
		Bot: "default", Shard: onlyShard, Epoch: 1, SID: "s", S: 1, Intents: uint64(intents),
		Raw: []byte(`{"user":{"id":"1480898012778594305"},"guilds":[]}`),
	})
	events := &fsm.Events{Bot: "default", Shard: onlyShard, Epoch: 1, SID: "s", Prev: 1}
	for i, guild := range guilds {
		events.Evs = append(events.Evs, fsm.Event{S: int64(2 + i), Type: discord.EventGuildCreate, Raw: []byte(guild)})
	}
	p.do(events)
}

func TestMemberCountsAreRenewedWithinADay(t *testing.T) {
	for intents, want := range map[discord.Intents]string{
		discord.IntentsDefault: "51 52 after 5 requests",
		discord.IntentsAll:     "1 1 after 0 requests", // its events keep the numbers
	} {
		simtest.Sub(t, intents.String(), func(t *testing.T) {
			requests := 0
			// Discord lists one guild on each page, and fails at first.
			page := func(
				_ context.Context, _ int, after discord.Snowflake,
			) ([]fsm.MemberCount, discord.Snowflake, error) {
				if requests++; requests == 1 {
					return nil, 0, errors.New("an outage")
				}
				guild := after + 1
				return []fsm.MemberCount{{Guild: guild, Members: 50 + int64(guild)}}, guild % 2, nil
			}
			bot := &BotOptions{Name: "default", MemberCounts: page}
			m, p := newTestManager(t, bot)
			connectWithGuilds(p, intents, `{"id":"1","member_count":1}`, `{"id":"2","member_count":1}`)
			day := time.AfterFunc(24*time.Hour+3*countPause, m.stop)
			defer day.Stop()
			m.keepMemberCounts(bot)
			m.Stop()
			var got string
			m.o.Machine.View(func(_ uint64, s *fsm.State) {
				for _, guild := range s.Bot("default").Cache().Guilds() {
					got += string(jsonscan.Get(guild, "member_count")) + " "
				}
			})
			if got += fmt.Sprintf("after %d requests", requests); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}

func TestGuildsOfTheLargestBotsAreCountedInParts(t *testing.T) {
	for concurrency, want := range map[int]string{1: "[-1]", 3: "[0 1 2]"} {
		simtest.Sub(t, want, func(t *testing.T) {
			var parts []int
			bot := &BotOptions{Name: "default"}
			bot.MemberCounts = func(
				_ context.Context, part int, _ discord.Snowflake,
			) ([]fsm.MemberCount, discord.Snowflake, error) {
				parts = append(parts, part)
				return nil, 0, nil
			}
			m, p := newTestManager(t, bot)
			defer m.Stop()
			connectWithGuilds(p, discord.IntentsDefault)
			p.do(&fsm.Budget{Bot: "default", Budget: fsm.IdentifyBudget{Limit: 1, MaxConcurrency: concurrency}})
			if err := m.countMembers(bot); err != nil || fmt.Sprint(parts) != want {
				t.Errorf("the parts %v were counted: %v", parts, err)
			}
		})
	}
}
