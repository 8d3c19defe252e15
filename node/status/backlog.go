package status

import (
	"fmt"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/plural"
)

// Backlog describes what waits for a bot's handlers. Whether reading is paused comes from the shards'
// owners.
func Backlog(b *fsm.Bot, bound int64, shards []admin.Shard) admin.Backlog {
	load := b.Backlog()
	out := admin.Backlog{
		Bytes: load.Bytes, DeadBytes: load.DeadBytes, Bound: bound,
		Handler: load.Handler, Pending: load.Pending, DeadLetters: load.Dead,
	}
	for _, sh := range shards {
		out.Paused = out.Paused || sh.Paused
	}
	return out
}

// backlogProblem reports a backlog that is full, or at least half full. Otherwise the problem's code is
// "".
func backlogProblem(bot *admin.Bot) (p admin.Problem) {
	b := &bot.Backlog
	if b.Bound <= 0 || b.Bytes < b.Bound/2 { // a shard that is paused here is caching very large guilds
		return p
	}
	full := b.Paused || b.Bytes >= b.Bound
	size := fmt.Sprintf("%d of %d MiB (%d %%)", b.Bytes>>20, b.Bound>>20, b.Bytes*100/b.Bound)
	most := fmt.Sprintf("handler %s has the most: %s and %s", b.Handler, plural.Of(b.Pending, "unfinished event"), plural.Of(b.DeadLetters, "dead letter"))
	p.Hint = fmt.Sprintf("mend what handler %s waits for; the log has its failures as code=handler_failed", b.Handler)
	if b.DeadBytes > b.Bytes/2 {
		p.Hint = "botnode dead-letter list; mend the handler, then `botnode dead-letter retry --all` or `drop --all`"
	}
	if full {
		p.Code = "backlog_full"
		p.Message = fmt.Sprintf("nothing is read from discord for bot %s: its backlog takes %s; %s", bot.Name, size, most)
		return p
	}
	p.Code = "backlog_grows"
	p.Message = fmt.Sprintf("the backlog of bot %s takes %s, and when it is full nothing more is read from discord; %s", bot.Name, size, most)
	return p
}
