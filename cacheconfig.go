package botnode

import (
	"fmt"
	"slices"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// cachePolicies converts Bot.Caches to the form that the cluster's configuration uses.
func (b *Bot) cachePolicies() map[string]fsm.CachePolicy {
	if len(b.Caches) == 0 {
		return nil
	}
	out := make(map[string]fsm.CachePolicy, len(b.Caches))
	for kind, most := range b.Caches {
		switch {
		case !slices.Contains(cache.Kinds(), kind):
			panic(fmt.Errorf("botnode: Bot.Caches: unknown kind %d: use a constant such as cache.Messages", kind))
		case most < 0:
			panic(fmt.Errorf("botnode: Bot.Caches: invalid limit %d for %s: use 0 for no limit", most, kind))
		case most == 0:
			out[kind.String()] = fsm.CachePolicy{Mode: "on"}
		default:
			out[kind.String()] = fsm.CachePolicy{Mode: "bounded", MaxCount: most}
		}
	}
	return out
}

// oldValueReaders names the handlers of [OnUpdate], by the cache that their old values come from.
func (b *Bot) oldValueReaders() map[cache.Kind][]string {
	out := make(map[cache.Kind][]string)
	for name, h := range b.handlers {
		if kind, ok := cache.KindBefore(h.event); ok && h.readsOld {
			out[kind] = append(out[kind], name)
		}
	}
	for _, names := range out {
		slices.Sort(names)
	}
	return out
}

// cacheIntents returns the privileged intents without which the program's caches would be useless.
func (b *Bot) cacheIntents() (out discord.Intents) {
	if _, ok := b.Caches[cache.Messages]; ok {
		out |= discord.IntentMessageContent
	}
	if _, ok := b.Caches[cache.Presences]; ok {
		out |= discord.IntentGuildPresences
	}
	return out
}
