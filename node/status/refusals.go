package status

import (
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// refused explains why Discord permanently refuses a bot.
func (f *finder) refused(b *api.Bot) {
	message, hint := f.refusal(b, b.Fatal, 0)
	f.add("bot_refused", hint, "%s", message)
}

// Refusal says why Discord permanently refuses a bot or some of its intents, and what helps. ok is false if Discord
// refuses nothing.
func Refusal(facts Facts, bot string) (p api.Problem, ok bool) {
	f := finder{Facts: facts}
	for i := range f.Status.Bots {
		b := &f.Status.Bots[i]
		if b.Name != bot {
			continue
		}
		if b.Fatal != "" {
			f.refused(b)
			return f.out[0], true
		}
		if f.withheld(b) {
			return f.out[0], true
		}
	}
	return p, false
}

// successorRefused explains why Discord refuses the successor of one of the bot's sessions.
func (f *finder) successorRefused(b *api.Bot) {
	message, hint := f.refusal(b, b.RefusedSession, f.SessionIntents[b.Name])
	f.add("successor_refused", hint, "%s; the shards keep their current sessions", message)
}

// refusal explains a refusal and what helps. why begins with the close code if the gateway refused.
// have are the intents that Discord has already allowed.
func (f *finder) refusal(b *api.Bot, why string, have discord.Intents) (message, hint string) {
	first, _, _ := strings.Cut(why, " ")
	code, _ := strconv.Atoi(first) // 0 if why doesn't begin with a close code
	message = "discord refuses bot " + b.Name + ": " + why
	switch discord.CloseCode(code) {
	case discord.CloseInvalidShard, discord.CloseShardingRequired:
		return message + fmt.Sprintf(": it does not accept %d shards for this bot", b.Layout), f.otherShards(b)
	case discord.CloseDisallowedIntents:
		return f.disallowed(b, have)
	case discord.CloseInvalidIntents:
		return message, "`botnode config set intents=default`"
	case discord.CloseInvalidAPIVersion:
		return message, "upgrade botnode"
	}
	if !f.TLS {
		return message, "restart each node with a valid token in BOTNODE_TOKEN or --token-file; " +
			"you can reset the token on the Bot page of Discord's developer portal"
	}
	return message, "store a valid token with `botnode bot-token set`; " +
		"you can reset the token on the Bot page of Discord's developer portal"
}

// nextLayout returns the number of shards that hints propose for a bot.
func nextLayout(b *api.Bot) int { return protocol.NextLayout(b.Layout, b.Identify.MaxConcurrency) }

// otherShards returns the hint for changing a bot's shard count: a reshard if every shard has a
// session, else a fresh start with another count.
func (f *finder) otherShards(b *api.Bot) string {
	var live []string
	for _, sh := range f.Status.Shards {
		if sh.Bot == b.Name && sh.SessionID != "" && sh.State != "manual" {
			live = append(live, strconv.Itoa(sh.ID))
		}
	}
	if len(live) > 0 && len(live) == b.Layout {
		return fmt.Sprintf("add shards with `botnode reshard --to %d`", nextLayout(b))
	}
	hint := "`botnode config set shards=auto` uses the shard count that Discord recommends"
	if set, err := fsm.ParseShards(f.Configs[b.Name].Shards); err == nil {
		switch {
		case set == fsm.ShardSet{}: // the setting is auto already, so Discord's recommendation didn't help
			hint = fmt.Sprintf("`botnode config set shards=%d`", 2*b.Layout)
		case set.To-set.From+1 < set.Total: // this cluster runs only some of the bot's shards
			hint = "run `botnode config set shards=LO-HI/N` with a larger total N, " +
				"in each cluster that runs some of the bot's shards"
		}
	}
	if len(live) > 0 {
		hint = "run `botnode shard disconnect` for each shard that has a session (" + strings.Join(live, ", ") +
			"), then set a new shard count: " + hint
	}
	return hint
}

// disallowed says which requested intents the bot's application isn't allowed, which handlers need
// them, and how to do without them.
func (f *finder) disallowed(b *api.Bot, have discord.Intents) (message, hint string) {
	asked := discord.Intents(f.Configs[b.Name].Intents)
	refused := asked & discord.IntentsPrivileged &^ have
	if refused == 0 {
		refused = asked & discord.IntentsPrivileged // an allowed intent has been switched off since
	}
	p := f.requirements(b.Name)
	message = fmt.Sprintf("discord refuses the intents %v of bot %s: they are not enabled for its application",
		refused, b.Name)
	if who := p.needing(refused); len(who) > 0 {
		message += "; the bot needs " + strings.Join(who, ", and ")
	}
	without := asked &^ refused
	if unneeded := refused &^ p.Needs; unneeded != 0 {
		without = asked &^ unneeded
	}
	again := "then run `botnode shard renew " + f.refusedShard(b) + "`"
	if b.GrowingTo > 0 {
		again = "which takes effect within an hour"
	}
	return message, "enable " + refused.Switches() + " on the Bot page of Discord's developer portal, " + again +
		". To run without these intents instead: " + f.doWithout(b, without)
}

// needing lists privileged intents with the handlers that need them.
func (p *Requirements) needing(privileged discord.Intents) (out []string) {
	for v := uint64(privileged); v != 0; v &= v - 1 {
		intent := discord.Intents(1) << bits.TrailingZeros64(v)
		var handlers []string
		for _, i := range p.Interests {
			if discord.Privileged(i.Type)&intent != 0 {
				handlers = append(handlers, i.Handlers...)
			}
		}
		slices.Sort(handlers)
		if len(handlers) > 0 {
			out = append(out, fmt.Sprintf("%v for handler %s", intent, strings.Join(slices.Compact(handlers), ", ")))
		}
	}
	return out
}

// refusedShard names the first shard whose session Discord refuses.
func (f *finder) refusedShard(b *api.Bot) string {
	byOwner := ownersOf(f.Reports, b.Name)
	for _, sh := range f.Status.Shards {
		rep, ok := byOwner.of(sh.Owner, fsm.ShardKey{Layout: uint32(sh.Total), Index: uint32(sh.ID)})
		refused := rep.Fatal != "" || rep.Refused != ""
		if sh.Bot == b.Name && ok && refused {
			return strconv.Itoa(sh.ID)
		}
	}
	return "0"
}

// requirements returns what this node's program needs of a bot. The result is empty if the program doesn't run the bot.
func (f *finder) requirements(bot string) *Requirements {
	i := slices.IndexFunc(f.Requirements, func(p Requirements) bool { return p.Bot == bot })
	if i < 0 {
		return &Requirements{Bot: bot}
	}
	return &f.Requirements[i]
}
