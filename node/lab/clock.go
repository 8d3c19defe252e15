package lab

import (
	"context"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// Now returns the time on the nodes' clock: the machine's, plus what Advance and Skip have added.
func (l *Lab) Now() time.Time { return time.Now().Add(time.Duration(l.ahead.Load())) }

// Skip moves the nodes' clock forward at once, without stopping for timers or schedules.
func (l *Lab) Skip(d time.Duration) { l.ahead.Add(int64(max(0, d))) }

// maxStops bounds how often Advance stops. Without a bound, advancing far with a schedule that runs every second would
// take too long.
const maxStops = 1000

// Advance moves the nodes' clock forward. It stops whenever a timer or a schedule is due, and waits for
// the handlers. Those due in the last second may still be running when it returns.
func (l *Lab) Advance(ctx context.Context, d time.Duration) error {
	end := l.Now().Add(d)
	for stop := 0; ; stop++ {
		if err := l.WaitSettled(ctx); err != nil {
			return err
		}
		at, due := l.next(end.Add(-time.Second))
		if !due || stop == maxStops {
			at = end
		}
		l.Skip(at.Sub(l.Now()))
		if at.Equal(end) {
			return nil
		}
	}
}

// next returns the next moment at which something is due, before end.
func (l *Lab) next(end time.Time) (at time.Time, due bool) {
	at = end
	sooner := func(t time.Time) {
		if t.Before(at) {
			at = t
			due = true
		}
	}
	schedules := l.schedules()
	_ = l.state(func(st *fsm.State, b *fsm.Bot) {
		for _, next := range st.TimerFunctions(b) {
			if next.Known {
				sooner(time.UnixMilli(next.Due))
			}
		}
		for _, s := range schedules {
			if last, begun := b.LastTick(s.Name); begun {
				sooner(s.First(time.UnixMilli(last), end))
			}
		}
	})
	return at, due
}

// schedules returns the schedules of any living node's program.
func (l *Lab) schedules() []protocol.Schedule {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range l.nodes {
		if m.proc != nil {
			return m.proc.schedules
		}
	}
	return nil
}

// overdue names a timer or schedule that is due and hasn't begun, or "".
func overdue(st *fsm.State, b *fsm.Bot, schedules []protocol.Schedule, now time.Time) string {
	for function, next := range st.TimerFunctions(b) {
		if next.Known && next.Due <= now.UnixMilli() {
			return "timer " + function
		}
	}
	for _, s := range schedules {
		if last, begun := b.LastTick(s.Name); begun {
			if _, due := s.Due(time.UnixMilli(last), now); due {
				return "schedule " + s.Name
			}
		}
	}
	return ""
}
