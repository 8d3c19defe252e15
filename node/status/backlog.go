package status

import (
	"fmt"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/plural"
)

// Backlog describes what waits for a bot's handlers. Only the shards' owners know whether reading is paused, so that is
// taken from shards.
func Backlog(b *fsm.Bot, bound int64, shards []api.Shard) api.Backlog {
	load := b.Backlog()
	out := api.Backlog{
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
func backlogProblem(bot *api.Bot) (p api.Problem) {
	b := &bot.Backlog
	// With so small a backlog, a shard is paused only while it caches very large guilds, which is no problem.
	if b.Bound <= 0 || b.Bytes < b.Bound/2 {
		return p
	}
	full := b.Paused || b.Bytes >= b.Bound
	size := fmt.Sprintf("%d of %d MiB (%d %%)", b.Bytes>>20, b.Bound>>20, b.Bytes*100/b.Bound)
	most := fmt.Sprintf("handler %s has the largest backlog: %s and %s",
		b.Handler, plural.Of(b.Pending, "unfinished event"),
		plural.Of(b.DeadLetters, "dead letter"))
	p.Hint = fmt.Sprintf("find out why handler %s is slow or failing; its failures are logged with code=handler_failed",
		b.Handler)
	if b.DeadBytes > b.Bytes/2 {
		p.Hint = "`botnode dead-letter list` shows the failed events. Fix the handler, " +
			"then run `botnode dead-letter retry --all`, or discard the events with `botnode dead-letter drop --all`"
	}
	if full {
		p.Code = "backlog_full"
		p.Message = fmt.Sprintf("bot %s has stopped reading from Discord: its backlog uses %s; %s",
			bot.Name, size, most)
		return p
	}
	p.Code = "backlog_grows"
	p.Message = fmt.Sprintf("the event backlog of bot %s uses %s; at 100 %% the bot stops reading from Discord; %s",
		bot.Name, size, most)
	return p
}
