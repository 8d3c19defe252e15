package author

import (
	"slices"
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestMembersWhoLeftUnseenAreForgotten ends the session of a guild that is too
// large for its GUILD_CREATE to name everybody, and has members leave before
// the next session: no event tells of them.
func TestMembersWhoLeftUnseenAreForgotten(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		b := pinger()
		b.Intents = discord.IntentsDefault | discord.IntentMessageContent | discord.IntentGuildMembers
		c := start(t, just(b), setup{discord: sim.Options{Guilds: 1, Members: 600}})
		guild := c.sim.GuildIDs()[0]
		cached := func() []discord.Snowflake {
			return read(c, func(b *fsm.Bot) (ids []discord.Snowflake) {
				for id := range b.Cache().GuildMembers(discord.Snowflake(guild)) {
					ids = append(ids, id)
				}
				return ids
			})
		}
		known := len(cached())
		must(t, c.sim.Mutate("join", 60)) // GUILD_MEMBER_ADD: these are cached
		wait.Until(t, "the new members are cached", func() bool { return len(cached()) == known+60 })

		c.inject(sim.Fault{Kind: "invalid"})
		wait.Until(t, "the session is over", func() bool { return len(c.sim.LiveSessions()) == 0 })
		must(t, c.sim.Mutate("leave", 300))
		want := trueMembers(c.sim, guild)
		wait.Until(t, "the cache has exactly the guild's members", func() bool { return slices.Equal(cached(), want) })
	})
}

func trueMembers(s *sim.Server, guild sim.ID) (ids []discord.Snowflake) {
	truth, _ := s.Truth(guild)
	for id := range truth.Members {
		ids = append(ids, discord.Snowflake(id))
	}
	slices.Sort(ids)
	return ids
}
