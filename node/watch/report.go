package watch

import (
	"time"

	"github.com/botnode/botnode/admin"
)

// Place is a reader's position in a process's happenings.
type Place struct {
	Incarnation uint64 `json:"incarnation"`
	Seq         uint64 `json:"seq"`
}

// Report is a node's data for the console.
type Report struct {
	Place Place `json:"place"` // where the next report continues
	// News are the happenings that were added or have changed.
	News  []admin.Happening    `json:"news,omitempty"`
	Bots  map[string]BotReport `json:"bots"`
	Lapse *Lapse               `json:"lapse,omitempty"`
}

// BotReport holds a node's counters for one bot.
type BotReport struct {
	Events   []uint32         `json:"events"` // counts of the last seconds, as in admin.Activity
	Answers  []uint32         `json:"answers"`
	Failures []uint32         `json:"failures"`
	Handlers map[string]turns `json:"handlers,omitempty"`
	Waiting  int64            `json:"waiting,omitempty"`
	Limited  map[string]int64 `json:"limited,omitempty"`
}

// Report returns the happenings after a place, and the recent counters.
func (r *Recorder) Report(after Place) Report {
	now := time.Now().Unix()
	r.mu.Lock()
	defer r.mu.Unlock()
	if after.Incarnation != r.self.Inc {
		after.Seq = 0 // the place refers to another process
	}
	out := Report{Place: Place{r.self.Inc, r.seq}, Bots: make(map[string]BotReport), Lapse: r.newestLapse()}
	for _, list := range [][]noted{r.seen.list, r.warnings.list} {
		for _, n := range list {
			if n.seq > after.Seq {
				out.News = append(out.News, n.Happening)
			}
		}
	}
	for name, b := range r.bots {
		rep := BotReport{
			Events: b.events.list(now), Answers: b.answers.list(now), Failures: b.failure.list(now),
			Handlers: make(map[string]turns),
		}
		for handled, h := range b.handlers {
			if sum := h.lately(now); sum.Count > 0 {
				rep.Handlers[handled] = sum
			}
		}
		out.Bots[name] = rep
	}
	return out
}
