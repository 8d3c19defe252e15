package report

import (
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

// lookAhead is how far a schedule's next time is looked for: far enough for the 29th of February.
const lookAhead = 5 * 366 * 24 * time.Hour

// Schedules implements admin.History.
func (h *History) Schedules(bot string) (out []api.Schedule) {
	for _, s := range h.Scheduled[bot] {
		item := api.Schedule{Name: s.Name, Times: s.Spec}
		last := h.Clock()
		_, _ = h.State.Bot(bot, func(b *fsm.Bot) { // without the bot nothing has run
			if ms, known := b.LastTick(s.Name); known {
				last = time.UnixMilli(ms)
			}
			item.Running = b.PendingOf(s.Name) > 0
		})
		// A schedule's first tick is none of its times, and only marks where it begins.
		if _, ran := s.Due(last.Add(-time.Millisecond), last); ran {
			item.LastMS = last.UnixMilli()
		}
		end := last.Add(lookAhead)
		if next := s.First(last, end); next.Before(end) {
			item.NextMS = next.UnixMilli()
		}
		out = append(out, item)
	}
	return out
}
