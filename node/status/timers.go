package status

import (
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

// stuckAfter is how long a timer may be overdue before it is reported. Timers also wait for a while
// during a rolling upgrade of the program.
const stuckAfter = time.Minute

// Timers sums up a bot's timers. No timer counts as stuck while no node has the bot's shards, since other problems then
// say what is missing.
func Timers(s *fsm.State, b *fsm.Bot, now time.Time) (out api.BotTimers) {
	served := slices.ContainsFunc(b.Shards(), func(sh fsm.Shard) bool { return !sh.Parked && s.IsUp(sh.Owner) })
	for function, next := range s.TimerFunctions(b) {
		out.Waiting += next.Waiting
		if out.NextMS == 0 || next.Due < out.NextMS {
			out.NextMS = next.Due
		}
		if served && !next.Known && next.Due < now.Add(-stuckAfter).UnixMilli() {
			out.Stuck = append(out.Stuck, function)
		}
	}
	return out
}

// timers finds timers that can't fire because their function is gone.
func (f *finder) timers(b *api.Bot) {
	if stuck := b.Timers.Stuck; len(stuck) > 0 {
		f.add("timers_stuck",
			"deploy a version of the bot that has the function, "+
				"or cancel the timers with `botnode timer cancel "+stuck[0]+" --all`",
			"bot %s has timers that are due and can't run: the deployed version of the bot lacks the function %s",
			b.Name, strings.Join(stuck, ", "))
	}
}
