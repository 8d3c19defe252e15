package status

import (
	"strings"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/discord"
)

// withheld reports the intents that a bot's shards do without because Discord has taken them away, if there are any.
func (f *finder) withheld(b *admin.Bot) (found bool) {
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
	p := f.program(b.Name)
	lacking := ""
	if who := p.needing(intents); len(who) > 0 {
		lacking = ": it lacks " + strings.Join(who, ", and ")
	}
	without := discord.Intents(f.Configs[b.Name].Intents) &^ intents
	hint := "switch on " + intents.Switches() + " on the application's page Bot in Discord's developer portal, " +
		"or apply for it there; that is noticed within an hour, or by `botnode shard renew " + f.refusedShard(b) +
		"`; " +
		"or do without for good: " + f.doWithout(b, without)
	f.add("intents_withheld", hint, "discord no longer allows bot %s the intents %v, and it goes on without them%s",
		b.Name, intents, lacking)
	return true
}
