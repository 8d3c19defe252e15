package bots

import (
	"fmt"
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/memlog"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/shard"
)

func TestMemberCountsOfAllGuildsAreRead(t *testing.T) {
	for name, parts := range map[string][]int{"a usual bot": {shard.AllGuilds}, "a large bot": {0, 1}} {
		simtest.Sub(t, name, func(t *testing.T) {
			a, n := bare(t, Spec{Name: "b", Token: "token"})
			a.o.State = memlog.Replica(t)
			server := sim.New(sim.Options{
				Listener: simtest.Listen(t, n.host), Guilds: 2*guildsPerPage + 50, Members: 7,
				ShardMultiple: len(parts), MaxConcurrency: len(parts),
			})
			if err := server.Start(); err != nil {
				t.Fatal(err)
			}
			defer server.Close()
			config := fmt.Appendf(nil, `{"api":%q}`, server.APIURL())
			if _, err := a.o.State.Command(t.Context(), &fsm.Configure{Bot: "b", Config: config}); err != nil {
				t.Fatal(err)
			}
			counts := map[discord.Snowflake]int64{}
			for _, part := range parts {
				pages := 0
				for after := discord.Snowflake(0); pages == 0 || after != 0; pages++ {
					page, next, err := a.Bot("b").MemberCounts(t.Context(), part, after)
					if err != nil || pages > 3 {
						t.Fatalf("page %d: %v", pages, err)
					}
					for _, guild := range page {
						counts[guild.Guild] = guild.Members
					}
					after = next
				}
			}
			for _, guild := range server.GuildIDs() {
				if truth, _ := server.Truth(guild); counts[discord.Snowflake(guild)] != int64(truth.MemberCount) {
					t.Fatalf("guild %d has %d members, not %d",
						guild, truth.MemberCount, counts[discord.Snowflake(guild)])
				}
			}
		})
	}
}
