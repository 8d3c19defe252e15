package status

import (
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
)

// withheld reports the intents that a bot's shards do without because Discord has taken them away. It returns whether
// there are any.
func (f *finder) withheld(b *api.Bot) (found bool) {
	var intents discord.Intents
	for _, rep := range f.Reports {
		for _, sh := range rep.Shards {
			if sh.Bot == b.Name {
				intents |= discord.Intents(sh.Withheld)
			}
		}
	}
	if intents == 0 {
		return false
	}
	p := f.requirements(b.Name)
	lacking := ""
	if who := p.needing(intents); len(who) > 0 {
		lacking = ", but needs " + strings.Join(who, ", and ")
	}
	without := discord.Intents(f.Configs[b.Name].Intents) &^ intents
	hint := "enable " + intents.Switches() + " on the Bot page of Discord's developer portal, " +
		"or apply there for approval. The change takes effect within an hour, or after `botnode shard renew " +
		f.refusedShard(b) + "`. To run without these intents permanently: " + f.doWithout(b, without)
	f.add("intents_withheld", hint, "discord no longer allows bot %s the intents %v; the bot continues without them%s",
		b.Name, intents, lacking)
	return true
}
