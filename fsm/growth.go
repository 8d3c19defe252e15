package fsm

import (
	"strconv"
	"strings"

	"github.com/botnode/botnode/discord"
)

// A bot grows when it gets more shards. A layout is a number of shards, and a growing bot has shards of two layouts:
// the present shards, and the new shards that have already taken over their guilds. The new count is a multiple of the
// present count. So all guilds of a new shard belong to one present shard, whose owner starts the new shard's session.

// grow announces that a bot is to get more shards, or cancels that before the first new shard has taken over.
func (c *Succession) grow(b *Bot) Result {
	switch {
	case c.Rev+1 == b.SuccessionRev && (b.Next == c.Total) == c.On:
		return Result{Version: b.SuccessionRev} // a repeat
	case c.Rev != b.SuccessionRev:
		return Result{
			Code: Conflict, Version: b.SuccessionRev,
			Msg: "another reshard or shard session renewal was requested at the same time",
		}
	}
	why := b.checkGrow(c.Total)
	if !c.On {
		why = b.checkCancelGrow(c.Total)
	}
	if why != "" {
		return refused(why)
	}
	b.Next = 0
	if c.On {
		b.Next = c.Total
		for _, sh := range b.shards {
			sh.Succession = false // the new shards get new sessions anyway
			sh.AwaitsRepair = false
		}
	}
	b.SuccessionRev++
	return Result{Version: b.SuccessionRev}
}

// checkGrow says why a bot can't grow to total shards, "" if it can.
func (b *Bot) checkGrow(total uint32) string {
	set, err := ParseShards(b.Config.Shards)
	runsOnlyPart := set.Total != 0 && set.To-set.From+1 != set.Total
	switch {
	case b.Layout == 0:
		return "the bot's shard count is not known yet"
	case b.Next != 0:
		return "the bot is already resharding to " + strconv.Itoa(int(b.Next)) + " shards"
	case total > MaxShards || total < b.Layout || total%b.Layout != 0:
		return "the new shard count must be a multiple of the current count, " + strconv.Itoa(int(b.Layout))
	case err != nil || set.Manual || runsOnlyPart:
		return "can't reshard: the `shards` setting is \"manual\" or covers only some of the bot's shards"
	}
	for k := range b.Layout {
		if sh := b.shards[ShardKey{Layout: b.Layout, Index: k}]; sh == nil || sh.Parked || sh.SID == "" {
			return "shard " + strconv.Itoa(int(k)) + " has no Discord session"
		}
	}
	return ""
}

// checkCancelGrow says why a growth can't be canceled, "" if it can.
func (b *Bot) checkCancelGrow(total uint32) string {
	if b.Next != total {
		return "no reshard to that shard count is in progress"
	}
	if n := b.Grown(); n > 0 {
		return strconv.Itoa(n) + " of the new shards are already live, so the reshard can't be cancelled"
	}
	return ""
}

// Grown returns how many of the new shards have taken over their guilds.
func (b *Bot) Grown() (n int) {
	for _, sh := range b.shards {
		if sh.Key.Layout == b.Next && b.inUse(sh) {
			n++
		}
	}
	return n
}

// inUse reports whether a shard is of the layout in force, or is a new shard that has taken over
// its guilds.
func (b *Bot) inUse(sh *Shard) bool {
	if sh == nil {
		return false
	}
	if sh.Key.Layout == b.Layout {
		return true
	}
	isNew := b.Next != 0 && sh.Key.Layout == b.Next
	return isNew && sh.Sessions > 0 && !sh.Parked
}

// Successor returns the shard for which k's owner is to start a second session: k itself, a shard
// of the next layout, or the zero key for none.
func (b *Bot) Successor(k ShardKey) ShardKey {
	sh := b.shards[k]
	switch {
	case sh == nil || sh.Parked:
		return ShardKey{}
	case sh.IsRenewing():
		return k
	case b.Next != 0 && k.Layout == b.Layout:
		for i := k.Index; i < b.Next; i += b.Layout {
			if to := (ShardKey{Layout: b.Next, Index: i}); !b.inUse(b.shards[to]) {
				return to
			}
		}
	}
	return ShardKey{}
}

// Retired reports whether a shard is of a layout that the bot has grown out of.
func (b *Bot) Retired(k ShardKey) bool {
	return b.SuccessionRev > 0 && k.Layout != b.Layout && k.Layout != b.Next
}

// ShardOf returns the shard that a guild's events come from.
func (b *Bot) ShardOf(guild discord.Snowflake) ShardKey {
	if b.Next != 0 {
		if to := (ShardKey{Layout: b.Next, Index: uint32(discord.ShardOf(guild, int(b.Next)))}); b.inUse(b.shards[to]) {
			return to
		}
	}
	return ShardKey{Layout: b.Layout, Index: uint32(discord.ShardOf(guild, int(b.Layout)))}
}

// guildMoved reports whether a guild has moved from a shard to a new one.
func (b *Bot) guildMoved(sh *Shard, guild discord.Snowflake) bool {
	return b.Next != 0 && sh.Key.Layout == b.Layout && b.ShardOf(guild) != sh.Key && b.ShardOf(guild).Layout == b.Next
}

// superseded reports whether an event that an old shard has read is to be ignored, because a new shard delivers it too.
func (b *Bot) superseded(s *State, sh *Shard, e *Event) bool {
	if b.Next != 0 && s.hasRules(rulesShardZero) {
		return b.guildMoved(sh, e.RoutedBy(sh.Key))
	}
	return b.guildMoved(sh, e.Guild)
}

// RoutedBy returns the guild that decides which shard gets an event that came on shard k. It returns 0 for an event
// that Discord sends to shard 0 whatever guild the event names, as it does with entitlements (events/gateway.mdx,
// "Sharding").
func (e *Event) RoutedBy(k ShardKey) discord.Snowflake {
	if k.Index != 0 {
		return e.Guild
	}
	if strings.HasPrefix(e.Type, "ENTITLEMENT_") || discord.ShardOf(e.Guild, int(k.Layout)) != 0 {
		return 0
	}
	return e.Guild
}

// splitShard creates the new shard that has the key to, and moves its guilds there from the present shard.
func (b *Bot) splitShard(from *Shard, to ShardKey) *Shard {
	sh := b.shards[to]
	if sh == nil {
		sh = b.newShard(to)
		b.shards[to] = sh
	}
	sh.Epoch++
	sh.Owner = from.Owner
	sh.From = from.Owner
	sh.Why = WhyHandoff
	sh.Parked = false
	sh.listed = from.listed
	b.cache.Rehome(int(to.Index), int(to.Layout))
	return sh
}

// finishGrowth puts the next layout in force once all its shards have taken over. The old shards are
// parked; handlers of their events run on.
func (b *Bot) finishGrowth() {
	if b.Grown() < int(b.Next) {
		return
	}
	for _, sh := range b.shards {
		if sh.Key.Layout == b.Layout {
			sh.Epoch++
			sh.From = sh.Owner
			sh.Owner = NodeRef{}
			sh.Parked = true
			sh.SID = ""
			sh.URL = ""
			sh.Pin = ""
			sh.PinWhy = WhyNormal
			sh.setOwed(nil)
		}
	}
	for i := b.Layout; i < b.Next; i++ {
		if p, ok := b.presences[i%b.Layout]; ok {
			b.presences[i] = p
		}
	}
	if set, err := ParseShards(b.Config.Shards); err == nil && set.Total != 0 {
		b.Config.Shards = strconv.Itoa(int(b.Next))
	}
	b.Layout = b.Next
	b.Next = 0
}
