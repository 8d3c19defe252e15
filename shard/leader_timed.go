package shard

import (
	"fmt"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
)

// planTimedWork plans the leader's work that depends on the wall clock: schedule ticks, due timers, and the removal of
// expired keys, client sessions and saved files. Its arguments are the results of Options.Reached. It reports whether a
// timer or a schedule is due within pause.Beat, the usual interval of the leader's loop. The caller holds mu.
func (l *leaderLoop) planTimedWork(wall time.Time, sure bool) (dueSoon bool) {
	if wall.IsZero() {
		return false
	}
	l.m.o.Machine.View(func(_ uint64, s *fsm.State) {
		for _, name := range s.BotNames() {
			b := s.Bot(name)
			l.leader.Expire(l.m.now(), wall, s, b)
			if at, ok := b.NextClientExpiry(); ok && at <= wall.UnixMilli() {
				step := fmt.Sprintf("expire clients %s %d", name, at)
				l.leader.Propose(l.m.now(), s, step, &fsm.ExpireClients{Bot: name, Now: wall.UnixMilli()})
			}
			if b.Files.NeedsAging(wall.UnixMilli(), sure) {
				last := b.Files.LastSaved
				step := fmt.Sprintf("age saved files %s %d %d", name, last, len(b.Files.Saved))
				age := &fsm.AgeSavedFiles{Bot: name, LastSaved: last, Now: wall.UnixMilli(), MayDrop: sure}
				l.leader.Propose(l.m.now(), s, step, age)
			}
			l.leader.Fire(l.m.now(), wall, s, b)
			for _, next := range s.TimerFunctions(b) {
				if next.Known && next.Due <= wall.Add(pause.Beat).UnixMilli() {
					dueSoon = true
				}
			}
			if bot := l.m.bots[name]; bot != nil && b.Serves() {
				for _, sched := range bot.Schedules {
					if sure {
						l.leader.Rewind(l.m.now(), wall, s, b, sched)
					}
					l.leader.Tick(l.m.now(), wall, s, b, sched)
					_, due := sched.Due(wall, wall.Add(pause.Beat))
					dueSoon = dueSoon || due
				}
			}
		}
	})
	return dueSoon
}
