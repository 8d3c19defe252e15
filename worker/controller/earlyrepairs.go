package controller

import (
	"iter"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// A new copy's first guilds get the repairs in its backlog, since the program's ready listener may need them. But a
// library compares an earlier event of the backlog with its cache to decide which listeners to call. So a guild with
// such an event gets only the members and the presences, unless an earlier event changes those too.

// waitingRepair is a repair in a backlog, and what the events before it change in its guild.
type waitingRepair struct {
	entry                            *fsm.Entry
	followsEvents                    bool
	membersChanged, presencesChanged bool
}

// earlyRepairs returns what the first guilds of a copy that begins at a position get of the later repairs.
func (c *Copy) earlyRepairs(pos uint64) (early []*fsm.Entry) {
	var repairs []waitingRepair
	c.host.o.Backend.View(func(s *fsm.State) {
		if b := s.Bot(c.ref.Bot); b != nil {
			repairs = repairsAmong(b.RetainedFrom(pos + 1))
		}
	})
	for _, r := range repairs {
		raw := r.entry.Raw
		if r.followsEvents {
			raw = cache.RepairOfPeople(raw, !r.membersChanged, !r.presencesChanged)
		}
		early = append(early, &fsm.Entry{Shard: r.entry.Shard, Type: r.entry.Type, Guild: r.entry.Guild, Raw: raw})
	}
	return early
}

func repairsAmong(backlog iter.Seq[*fsm.Entry]) (repairs []waitingRepair) {
	hasEvents := map[discord.Snowflake]bool{}
	membersChanged := map[discord.Snowflake]bool{}
	presencesChanged := map[discord.Snowflake]bool{}
	for e := range backlog {
		switch e.Type {
		case discord.EventGuildMemberAdd, discord.EventGuildMemberUpdate, discord.EventGuildMemberRemove:
			membersChanged[e.Guild] = true
		case discord.EventPresenceUpdate:
			presencesChanged[e.Guild] = true
		case fsm.EventRepair:
			repairs = append(repairs, waitingRepair{
				entry: e, followsEvents: hasEvents[e.Guild],
				membersChanged: membersChanged[e.Guild], presencesChanged: presencesChanged[e.Guild],
			})
			continue
		}
		hasEvents[e.Guild] = true
	}
	return repairs
}
