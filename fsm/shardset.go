package fsm

import (
	"fmt"
	"strconv"
	"strings"
)

// ShardSet says which shards of how many a cluster runs. The zero ShardSet means all shards, in the number that Discord
// recommends.
type ShardSet struct {
	Total    uint32
	From, To uint32 // the first and the last
	// Manual means that an operator connects the shards by hand.
	Manual bool
}

// ParseShards reads a bot's shard setting: auto, manual, N, or LO-HI/N.
func ParseShards(setting string) (ShardSet, error) {
	wrong := func() (ShardSet, error) {
		return ShardSet{}, fmt.Errorf("invalid value %q: must be \"auto\", \"manual\", a shard count, "+
			"or a range such as 0-3/8 (shards 0 to 3 of 8)", setting)
	}
	switch setting {
	case "", "auto":
		return ShardSet{}, nil
	case "manual":
		return ShardSet{Manual: true}, nil
	}
	span, count, ranged := strings.Cut(setting, "/")
	if !ranged {
		count = setting
	}
	total, err := strconv.ParseUint(count, 10, 32)
	if err != nil {
		return wrong()
	}
	lo, hi := uint64(0), total-1
	if ranged {
		first, last, ok := strings.Cut(span, "-")
		var err1, err2 error
		lo, err1 = strconv.ParseUint(first, 10, 32)
		hi, err2 = strconv.ParseUint(last, 10, 32)
		if !ok || err1 != nil || err2 != nil {
			return wrong()
		}
	}
	if total < 1 || total > MaxShards || lo > hi || hi >= total {
		return ShardSet{}, fmt.Errorf("invalid value %q: the shard count must be 1 to %d, "+
			"and a shard range must lie within 0 to count-1",
			setting, MaxShards)
	}
	return ShardSet{Total: uint32(total), From: uint32(lo), To: uint32(hi)}, nil
}

// contains reports whether the setting includes an existing shard.
func (set ShardSet) contains(index uint32) bool {
	if set.Manual {
		return false
	}
	inRange := set.From <= index && index <= set.To
	return set.Total == 0 || inRange
}

// changeShards puts a shard setting in force, or says why it can't. A shard count that Discord refuses can be corrected
// while the bot has no session. The bot's shards are then parked under a new epoch, and the next Layout command creates
// other shards.
func (b *Bot) changeShards(s *State, setting string) (why string) {
	if b.Next != 0 && setting != b.Config.Shards {
		return "shards: this setting can't be changed while the bot is resharding to " +
			strconv.Itoa(int(b.Next)) + " shards"
	}
	why = b.shardsDiffer(s, setting)
	if !s.hasRules(rulesOtherShards) || setting == b.Config.Shards || setting == "manual" {
		return why
	}
	set, err := ParseShards(setting)
	namesPresentShards := why == "" && set.Total != 0
	if err != nil || namesPresentShards || b.connected() {
		return why
	}
	for _, sh := range b.shards {
		if sh.pending.Len() > 0 || b.Arriving(sh.Key) {
			return "shards: this setting can't be changed while events are still being handled; try again in a moment"
		}
	}
	for _, sh := range b.shards {
		if sh.Key.Layout == b.Layout {
			sh.Epoch++
			sh.Owner = NodeRef{}
			sh.From = NodeRef{}
			sh.Parked = true
			sh.Pin = ""
			sh.PinWhy = WhyNormal
			sh.SID = ""
			sh.URL = ""
			sh.Planned = false
			sh.Succession = false
			sh.AwaitsRepair = false
			sh.setOwed(nil)
		}
	}
	b.Layout = 0
	return ""
}

// connected reports whether the bot is connected to Discord, or may be. That is so if one of its shards has a session.
// It may be so if the bot has had sessions and all its shards are parked, because then it may be running elsewhere.
func (b *Bot) connected() bool {
	hadSession := false
	allParked := true
	for _, sh := range b.shards {
		hadSession = hadSession || sh.Sessions > 0
		if sh.Key.Layout != b.Layout || sh.Parked {
			continue
		}
		if sh.SID != "" {
			return true
		}
		allParked = false
	}
	return hadSession && allParked
}

// renumbered reports whether shards of a layout other than k's have had sessions.
func (b *Bot) renumbered(k ShardKey) bool {
	for other, sh := range b.shards {
		if other.Layout != k.Layout && sh.Sessions > 0 {
			return true
		}
	}
	return false
}

// shardsDiffer says why a setting can't be put in force, or returns "" if it can. A setting must not change the shards
// of the layout, because only a Succession gives a bot more shards.
func (b *Bot) shardsDiffer(s *State, setting string) string {
	want, err := ParseShards(setting)
	if err != nil {
		return "shards: " + err.Error()
	}
	if b.Layout == 0 || setting == b.Config.Shards || want.Manual {
		return ""
	}
	now, _ := ParseShards(b.Config.Shards) // valid, or Configure would have refused it
	have := ShardSet{Total: b.Layout, From: b.Layout}
	for _, sh := range b.sortedShards() {
		// The shards that a corrected count has left over are parked, and don't count. But shards that an operator has
		// disconnected are parked too, and do count.
		disconnectedByHand := now.Manual && sh.Sessions > 0
		leftOver := s.hasRules(rulesOtherShards) && sh.Parked && !now.contains(sh.Key.Index) && !disconnectedByHand
		if sh.Key.Layout == b.Layout && !leftOver {
			have.From = min(have.From, sh.Key.Index)
			have.To = max(have.To, sh.Key.Index)
		}
	}
	if want.Total == 0 { // "auto" accepts any count, but only if the cluster runs all shards
		want = ShardSet{Total: b.Layout, To: b.Layout - 1}
	}
	if want == have {
		return ""
	}
	return fmt.Sprintf("shards: can't change this setting from %d-%d/%d to %q after the bot has connected; "+
		"use `botnode reshard --to N` to add shards",
		have.From, have.To, have.Total, setting)
}
