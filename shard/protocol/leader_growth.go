package protocol

import (
	"fmt"

	"github.com/botnode/botnode/fsm"
)

// MaxGuilds is the number of guilds above which Discord begins no session for a shard
// (events/gateway.mdx, "Sharding").
const MaxGuilds = 2500

// GrowAtGuilds is the number of guilds at which a shard is too full.
const GrowAtGuilds = MaxGuilds * 8 / 10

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

// planGrowth adds shards to a bot whose shard count is automatic. It does so when Discord recommends more shards or a
// shard is crowded, and enough of the day's session starts are left. Growing ends voice calls, so while there are any,
// the bot grows only if Discord is about to refuse the present number of shards.
func (l *Leader) planGrowth(now Time, s *fsm.State, b *fsm.Bot) {
	set, err := fsm.ParseShards(b.Config.Shards)
	g := l.growths[b.Name]
	automatic := err == nil && set == (fsm.ShardSet{})
	// Layout is the bot's number of shards, and Next the number to which it is growing already, if it is.
	if !automatic || b.Layout == 0 || b.Next != 0 {
		return
	}
	// A new leader waits for one interval before its first check.
	if now < max(g.next, l.Established+l.Timing.Grow) {
		return
	}
	g.next = now + l.Timing.Grow
	l.growths[b.Name] = g
	l.RequestBudget(now, b.Name) // the answer includes the recommendation
	crowded := MaxShardGuilds(b) >= l.GrowAtGuilds
	concurrency := b.Budget.MaxConcurrency
	total := grownTo(b.Layout, g.recommended, concurrency, crowded)
	// Each new shard costs a session start, and the reserve of session starts has to stay untouched.
	if total == b.Layout || b.Budget.Remaining-int(total) < b.Config.IdentifyReserve {
		return
	}
	// Growth is needed if a shard is crowded, or if Discord doesn't allow a large bot the present number of shards.
	if needed := crowded || growthStep(b.Layout, concurrency) != b.Layout; !needed && AllVoiceCalls(b) > 0 {
		return // a recommendation isn't worth the end of a call
	}
	l.propose(now, s, fmt.Sprintf("succession %s %d", b.Name, b.SuccessionRev), &fsm.Succession{
		Bot: b.Name, Rev: b.SuccessionRev, Total: total, On: true,
	})
}

// grownTo returns the number of shards that a bot should have, a multiple of layout.
func grownTo(layout, recommended uint32, concurrency int, crowded bool) uint32 {
	least := recommended
	if crowded {
		least = max(least, layout+1)
	}
	if least <= layout {
		return layout
	}
	step := growthStep(layout, concurrency)
	if least == recommended && recommended%layout == 0 {
		step = layout // Discord allows what it recommends
	}
	total := (least + step - 1) / step * step
	// Growth can't be undone, so going far beyond the recommendation is left to an operator.
	excessive := !crowded && total > 2*least
	if total > fsm.MaxShards || excessive {
		return layout
	}
	return total
}

// largeLayout is the fewest shards that can hold 150,000 guilds. From that many guilds on, Discord treats a bot as
// large.
const largeLayout = 150_000 / MaxGuilds

// growthStep returns the smallest multiple of layout that Discord allows. A large bot needs a multiple of a number that
// Discord assigns (events/gateway.mdx, "Sharding for Large Bots"). The API doesn't name that number; it is taken to be
// max_concurrency, which Discord raises at the same time.
func growthStep(layout uint32, concurrency int) uint32 {
	step := layout
	for layout >= largeLayout && concurrency > 1 && int(step)%concurrency != 0 && step <= fsm.MaxShards {
		step += layout
	}
	return step
}

// NextLayout returns the smallest number of shards to which a bot can grow. concurrency is Discord's max_concurrency.
func NextLayout(layout, concurrency int) int {
	return max(2*layout, int(growthStep(uint32(layout), concurrency)))
}

// VoiceCalls counts the guilds of a shard in which the bot is in a voice channel. A call ends with the session
// that began it.
func VoiceCalls(b *fsm.Bot, k fsm.ShardKey) (calls int) {
	c := b.Cache()
	self := c.SelfID()
	for guild := range c.ShardGuilds(int(k.Index), int(k.Layout)) {
		if _, in := c.VoiceState(guild, self); in {
			calls++
		}
	}
	return calls
}

// AllVoiceCalls is VoiceCalls for all shards.
func AllVoiceCalls(b *fsm.Bot) int { return VoiceCalls(b, fsm.ShardKey{Layout: 1}) }

// MaxShardGuilds returns how many guilds the bot's fullest shard has.
func MaxShardGuilds(b *fsm.Bot) (most int) {
	for i := range b.Layout {
		most = max(most, b.Cache().GuildsSeenBy(int(i), int(b.Layout)))
	}
	return most
}
