package status

import (
	"time"

	"github.com/botnode/botnode/admin/api"
)

// Cursor is a reader's position in a process's happenings.
type Cursor struct {
	Incarnation uint64 `json:"incarnation"`
	Seq         uint64 `json:"seq"`
}

// Update is a node's data for the console.
type Update struct {
	Cursor Cursor `json:"place"` // where the next report continues
	// Happenings are the happenings that were added or have changed.
	Happenings []api.Happening      `json:"news,omitempty"`
	Bots       map[string]BotCounts `json:"bots"`
	Lapse      *Lapse               `json:"lapse,omitempty"`
}

// BotCounts holds a node's counters for one bot.
type BotCounts struct {
	Events   []uint32            `json:"events"` // counts of the last seconds, as in api.Activity
	Answers  []uint32            `json:"answers"`
	Failures []uint32            `json:"failures"`
	Handlers map[string]runStats `json:"handlers,omitempty"`
	Waiting  int64               `json:"waiting,omitempty"`
	Limited  map[string]int64    `json:"limited,omitempty"`
}

// UpdateAfter returns the happenings after a cursor, and the recent counters.
func (r *Recorder) UpdateAfter(after Cursor) Update {
	now := time.Now().Unix()
	r.mu.Lock()
	defer r.mu.Unlock()
	if after.Incarnation != r.self.Inc {
		after.Seq = 0 // the cursor refers to another process
	}
	out := Update{Cursor: Cursor{r.self.Inc, r.seq}, Bots: make(map[string]BotCounts), Lapse: r.newestLapse()}
	for _, list := range [][]ringItem{r.seen.list, r.warnings.list} {
		for _, n := range list {
			if n.seq > after.Seq {
				out.Happenings = append(out.Happenings, n.Happening)
			}
		}
	}
	for name, b := range r.bots {
		rep := BotCounts{
			Events: b.events.list(now), Answers: b.answers.list(now), Failures: b.failure.list(now),
			Handlers: make(map[string]runStats),
		}
		for handled, h := range b.handlers {
			if sum := h.recent(now); sum.Count > 0 {
				rep.Handlers[handled] = sum
			}
		}
		out.Bots[name] = rep
	}
	return out
}
