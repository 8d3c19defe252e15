package status

import (
	"fmt"
	"slices"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/base/plural"
)

// contested reports shards of a bot that lose their sessions right after each RESUME, and names the likely cause.
func (f *finder) contested(b *api.Bot) {
	var shards []uint32
	for _, r := range f.Reports {
		for _, sh := range r.Shards {
			if sh.Bot == b.Name && sh.Contested {
				shards = append(shards, sh.Index)
			}
		}
	}
	if len(shards) == 0 {
		return
	}
	first := slices.Min(shards)
	hint := fmt.Sprintf("if another cluster runs this bot, stop it, or run `botnode shard disconnect %d` there. "+
		"Otherwise, check the network path to Discord", first)
	f.add("session_contested", hint,
		"bot %s: shard %d loses its session right after each RESUME (%s affected): "+
			"another cluster probably uses the same session, so events are handled twice. "+
			"A restore with --keep-sessions can cause this",
		b.Name, first, plural.Of(len(shards), "shard"))
}
