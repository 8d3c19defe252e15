package status

import (
	"fmt"
	"slices"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/internal/plural"
)

// contested names the cause if shards of a bot lose their sessions right after each RESUME.
func (f *finder) contested(b *admin.Bot) {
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
	hint := fmt.Sprintf("stop the other cluster, or run `botnode shard disconnect %d` there; "+
		"if there is none, something on the way to Discord cuts the connections", first)
	f.add("session_contested", hint,
		"bot %s: the session of shard %d is taken away right after each RESUME (%s in all): another cluster probably "+
			"has the same session, as after --keep-sessions, and events are handled twice",
		b.Name, first, plural.Of(len(shards), "shard"))
}
