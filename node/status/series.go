package status

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

// Limits of a series store. A process fills up to 156 periods for each bot.
const (
	maxPeriods = 10_000
	// maxPeriodHandlers is how many handlers a period counts one by one. Further handlers count only in the period's
	// total.
	maxPeriodHandlers = 100
	// periodsAtOnce keeps an answer to another node within the size of a message.
	periodsAtOnce = 100
)

// resolution is how a span is divided into steps, in seconds.
type resolution struct{ span, step int64 }

var resolutions = [...]resolution{{3600, 60}, {24 * 3600, 15 * 60}}

// first returns the start of the oldest step of the span that ends now.
func (r resolution) first(now int64) int64 { return now - now%r.step + r.step - r.span }

// Period holds what one process did for a bot in a minute or in a quarter of an hour.
type Period struct {
	periodKey
	// Changes rises with each change, so of two copies the one with more is the newer.
	Changes  uint64               `json:"changes"`
	Events   uint64               `json:"events,omitempty"`
	Requests uint64               `json:"requests,omitempty"`
	Limited  uint64               `json:"limited,omitempty"`
	Runs     runStats             `json:"runs,omitzero"`
	Handlers map[string]*runStats `json:"handlers,omitempty"`
	Usage    partsUsage           `json:"usage,omitempty"`

	seq uint64 // number of the series store's change that last wrote it
}

type periodKey struct {
	Process fsm.NodeRef `json:"process"`
	Bot     string      `json:"bot"`
	Start   int64       `json:"start"` // Unix seconds
	Step    int64       `json:"step"`
}

// current reports whether a period is within its span. One that is far ahead comes from a wrong clock.
func (k periodKey) current(now int64) bool {
	return slices.ContainsFunc(resolutions[:], func(r resolution) bool {
		return r.step == k.Step && k.Start >= r.first(now) && k.Start < now+r.span
	})
}

func (p *Period) clone() Period {
	out := *p
	out.Usage = maps.Clone(p.Usage)
	out.Handlers = make(map[string]*runStats, len(p.Handlers))
	for name, t := range p.Handlers {
		out.Handlers[name] = new(*t)
	}
	return out
}

// SeriesStore holds the counts of the last day, for the console's charts. Each process counts only in its own periods.
// The other nodes copy those periods, so the counts outlast the process. Its methods may be called from any goroutine.
type SeriesStore struct {
	self fsm.NodeRef

	mu      sync.Mutex // guards what follows
	seq     uint64     // number of the last change
	periods map[periodKey]*Period
}

func newSeriesStore(self fsm.NodeRef) *SeriesStore {
	return &SeriesStore{self: self, periods: make(map[periodKey]*Period)}
}

// count applies change to this process's periods that contain the Unix second at: one for each resolution.
func (s *SeriesStore) count(bot string, at int64, change func(*Period)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range resolutions {
		key := periodKey{s.self, bot, at - at%r.step, r.step}
		p := s.periods[key]
		if p == nil {
			p = &Period{periodKey: key, Handlers: make(map[string]*runStats)}
			s.periods[key] = p
			s.trim(at)
		}
		change(p)
		s.seq++
		p.Changes++
		p.seq = s.seq
	}
}

// countFor applies change to the counts of all runs, and to those of a handler.
func (p *Period) countFor(handler string, change func(*runStats)) {
	change(&p.Runs)
	t := p.Handlers[handler]
	if t == nil {
		if len(p.Handlers) == maxPeriodHandlers {
			return
		}
		t = new(runStats)
		p.Handlers[handler] = t
	}
	change(t)
}

// trim drops the periods that have left their span, and the oldest ones above the limit.
func (s *SeriesStore) trim(now int64) {
	maps.DeleteFunc(s.periods, func(k periodKey, _ *Period) bool { return !k.current(now) })
	if excess := len(s.periods) - maxPeriods; excess > 0 {
		byStart := func(x, y periodKey) int { return cmp.Compare(x.Start, y.Start) }
		for _, k := range slices.SortedFunc(maps.Keys(s.periods), byStart)[:excess] {
			delete(s.periods, k)
		}
	}
}

// Periods is a part of a series store, for another node.
type Periods struct {
	List   []Period `json:"list,omitempty"`
	Cursor Cursor   `json:"place"`          // where the next part begins
	More   bool     `json:"more,omitempty"` // the next part isn't empty
}

// After returns the periods that have changed after a cursor, in the order of their changes.
func (s *SeriesStore) After(cursor Cursor) Periods {
	s.mu.Lock()
	defer s.mu.Unlock()
	if cursor.Incarnation != s.self.Inc || cursor.Seq > s.seq {
		cursor = Cursor{Incarnation: s.self.Inc} // the cursor refers to another process
	}
	var changed []*Period
	for _, p := range s.periods {
		if p.seq > cursor.Seq {
			changed = append(changed, p)
		}
	}
	slices.SortFunc(changed, func(x, y *Period) int { return cmp.Compare(x.seq, y.seq) })
	out := Periods{Cursor: cursor, More: len(changed) > periodsAtOnce}
	for _, p := range changed[:min(len(changed), periodsAtOnce)] {
		out.List = append(out.List, p.clone())
		out.Cursor.Seq = p.seq
	}
	return out
}

// Merge adds the periods of another series store, where they are newer. The caller doesn't use them afterwards.
func (s *SeriesStore) Merge(periods []Period) {
	if len(periods) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range periods {
		if p.Process == s.self {
			continue
		}
		if had := s.periods[p.periodKey]; had != nil && had.Changes >= p.Changes {
			continue
		}
		maps.DeleteFunc(p.Handlers, func(_ string, t *runStats) bool { return t == nil })
		s.seq++
		p.seq = s.seq
		s.periods[p.periodKey] = &p
	}
	s.trim(time.Now().Unix())
}

// Query sums up all processes' counts of a bot, or of one of its handlers if handler isn't "". The result covers the
// last hour, or the last day if span is more than an hour. It has no marks.
func (s *SeriesStore) Query(bot, handler string, span time.Duration) api.Series {
	r := resolutions[0]
	if span > time.Hour {
		r = resolutions[1]
	}
	first := r.first(time.Now().Unix())
	steps, handlers := s.sum(bot, handler, r, first)
	out := api.Series{StepMS: r.step * 1000, Handlers: handlerActivities(handlers)}
	var all runStats
	for i, p := range steps {
		all.merge(&p.Runs)
		out.Points = append(out.Points, api.Point{
			AtMS: (first + int64(i)*r.step) * 1000, Events: p.Events, Requests: p.Requests, Limited: p.Limited,
			Runs: p.Runs.Count, Failures: p.Runs.Failed, P50MS: p.Runs.quantile(0.5), P95MS: p.Runs.quantile(0.95),
		})
		p.Usage.addTo(&out.Points[i])
	}
	out.P50MS = all.quantile(0.5)
	out.P95MS = all.quantile(0.95)
	return out
}

// sum adds up the periods from first on, by step and by handler.
func (s *SeriesStore) sum(
	bot, handler string, r resolution, first int64,
) (steps []Period, handlers map[string]*runStats) {
	steps = make([]Period, r.span/r.step)
	handlers = make(map[string]*runStats)
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, p := range s.periods {
		if key.Bot != bot || key.Step != r.step || key.Start < first || key.Start >= first+r.span {
			continue
		}
		step := &steps[(key.Start-first)/r.step]
		if handler == "" {
			step.Events += p.Events
			step.Requests += p.Requests
			step.Limited += p.Limited
			step.Runs.merge(&p.Runs)
			step.Usage.merge(p.Usage)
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
