package shard

import (
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestManyLargeGuildsTakeTurnsInMemory: a bot in many guilds that are cached in steps reads on as
// they are taken, and its handlers aren't blamed for what waits.
func TestManyLargeGuildsTakeTurnsInMemory(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const guilds, members, bound = 12, 4000, 4 << 20
		m, _, _ := connectedTo(t,
			sim.Options{Latency: -1, Guilds: guilds, Members: members, Presences: members, GlobalLimit: -1}, nil, bound)
		most, seen := int64(0), new(backlogSeen)
		wait.Until(t, "all guilds are cached", func() (all bool) {
			m.o.Machine.View(func(_ uint64, s *fsm.State) {
				b := s.Bot("default")
				most = max(most, b.ArrivingBytes())
				all = b.Cache().GuildsSeenBy(0, 1) == guilds && len(b.Cache().UnavailableGuilds()) == 0
			})
			m.checkBacklog("default", seen)
			return all || seen.level != backlogFits
		})
		if most == 0 || most > 2*bound || seen.level != backlogFits {
			t.Errorf("%d bytes wait at a time; the backlog's level is %d", most, seen.level)
		}
	})
}
