package watch

import (
	"time"

	"github.com/botnode/botnode/admin"
)

// Series sums up all processes' counts of a bot, or of one of its handlers unless that is "". A span of more than an
// hour means a day. The result has no marks.
func (l *Ledger) Series(bot, handler string, span time.Duration) admin.Series {
	r := resolutions[0]
	if span > time.Hour {
		r = resolutions[1]
	}
	first := r.first(time.Now().Unix())
	steps, handlers := l.sum(bot, handler, r, first)
	out := admin.Series{StepMS: r.step * 1000, Handlers: handlerActivities(handlers)}
	for i, p := range steps {
		out.Points = append(out.Points, admin.Point{
			AtMS: (first + int64(i)*r.step) * 1000, Events: p.Events, Requests: p.Requests, Limited: p.Limited,
			Runs: p.Runs.Count, Failures: p.Runs.Failed, P50MS: p.Runs.quantile(0.5), P95MS: p.Runs.quantile(0.95),
		})
	}
	return out
}

// sum adds up the periods from first on, by step and by handler.
func (l *Ledger) sum(bot, handler string, r resolution, first int64) (steps []Period, handlers map[string]*turns) {
	steps, handlers = make([]Period, r.span/r.step), make(map[string]*turns)
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, p := range l.periods {
		if key.Bot != bot || key.Step != r.step || key.Start < first || key.Start >= first+r.span {
			continue
		}
		step := &steps[(key.Start-first)/r.step]
		if handler == "" {
			step.Events += p.Events
			step.Requests += p.Requests
			step.Limited += p.Limited
			step.Runs.merge(&p.Runs)
			for name, t := range p.Handlers {
				mergeInto(handlers, name, t)
			}
		} else if t := p.Handlers[handler]; t != nil {
			step.Runs.merge(t)
			mergeInto(handlers, handler, t)
		}
	}
	return steps, handlers
}
