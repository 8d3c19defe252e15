package protocol

import (
	"fmt"

	"github.com/botnode/botnode/fsm"
)

// MaxGuilds is the number of guilds above which Discord begins no session for a shard
// (events/gateway.mdx, "Sharding").
const MaxGuilds = 2500

// Crowded is the number of guilds at which a shard is too full.
const Crowded = MaxGuilds * 8 / 10

// growth is what a leader knows of a bot's need for shards.
type growth struct {
	next        Time // time of the next check
	recommended uint32
}

// Recommended notes how many shards Discord recommends for a bot.
func (l *Leader) Recommended(bot string, shards int) {
	g := l.growths[bot]
	g.recommended = uint32(min(max(shards, 0), fsm.MaxShards))
	l.growths[bot] = g
}

// planGrowth adds shards to a bot whose shard count is automatic. It does so when Discord recommends more or a shard
// is crowded, and enough of the day's session starts are left.
func (l *Leader) planGrowth(now Time, s *fsm.State, b *fsm.Bot) {
	set, err := fsm.ParseShards(b.Config.Shards)
	g := l.growths[b.Name]
	if err != nil || set != (fsm.ShardSet{}) || b.Layout == 0 || b.Next != 0 || now < max(g.next, l.Established+l.Timing.Grow) || !s.Allows(fsm.KindSuccession) {
		return
	}
	g.next = now + l.Timing.Grow
	l.growths[b.Name] = g
	l.WantBudget(now, b.Name) // the answer includes the recommendation
	total := grownTo(b.Layout, g.recommended, Fullest(b) >= l.Crowded)
	if total == b.Layout || b.Budget.Remaining-int(total) < b.Config.IdentifyReserve {
		return
	}
	l.propose(now, s, fmt.Sprintf("succession %s %d", b.Name, b.SuccessionRev), &fsm.Succession{
		Bot: b.Name, Rev: b.SuccessionRev, Total: total, On: true,
	})
}

// grownTo returns the number of shards that a bot should have, a multiple of layout.
func grownTo(layout, recommended uint32, crowded bool) uint32 {
	times := (recommended + layout - 1) / layout
	if crowded {
		times = max(times, 2)
	}
	if total := max(times, 1) * layout; total <= fsm.MaxShards {
		return total
	}
	return layout
}

// Fullest returns how many guilds the bot's fullest shard has.
func Fullest(b *fsm.Bot) (most int) {
	for i := range b.Layout {
		most = max(most, b.Cache().GuildsSeenBy(int(i), int(b.Layout)))
	}
	return most
}
