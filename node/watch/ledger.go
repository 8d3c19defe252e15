package watch

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/fsm"
)

// Limits of a ledger. A process fills up to 156 periods for each bot.
const (
	maxPeriods = 10_000
	// maxPeriodHandlers is how many handlers a period counts one by one. The others are only in its total.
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
	Changes  uint64            `json:"changes"`
	Events   uint64            `json:"events,omitempty"`
	Requests uint64            `json:"requests,omitempty"`
	Limited  uint64            `json:"limited,omitempty"`
	Runs     turns             `json:"runs,omitzero"`
	Handlers map[string]*turns `json:"handlers,omitempty"`

	seq uint64 // number of the ledger's change that last wrote it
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
	out.Handlers = make(map[string]*turns, len(p.Handlers))
	for name, t := range p.Handlers {
		out.Handlers[name] = new(*t)
	}
	return out
}

// Ledger holds the counts of the last day. Only a process itself counts in its periods. The other nodes copy them, so
// they outlast it. Its methods may be called from any goroutine.
type Ledger struct {
	self fsm.NodeRef

	mu      sync.Mutex // guards what follows
	seq     uint64     // number of the last change
	periods map[periodKey]*Period
}

func newLedger(self fsm.NodeRef) *Ledger {
	return &Ledger{self: self, periods: make(map[periodKey]*Period)}
}

// count changes this process's periods of a moment.
func (l *Ledger) count(bot string, at int64, change func(*Period)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range resolutions {
		key := periodKey{l.self, bot, at - at%r.step, r.step}
		p := l.periods[key]
		if p == nil {
			p = &Period{periodKey: key, Handlers: make(map[string]*turns)}
			l.periods[key] = p
			l.trim(at)
		}
		change(p)
		l.seq++
		p.Changes++
		p.seq = l.seq
	}
}

// addTurn counts a handler's turn.
func (p *Period) addTurn(handler string, failed bool, age time.Duration) {
	p.Runs.add(failed, age)
	t := p.Handlers[handler]
	if t == nil {
		if len(p.Handlers) == maxPeriodHandlers {
			return
		}
		t = new(turns)
		p.Handlers[handler] = t
	}
	t.add(failed, age)
}

// trim drops the periods that have left their span, and the oldest ones above the limit.
func (l *Ledger) trim(now int64) {
	maps.DeleteFunc(l.periods, func(k periodKey, _ *Period) bool { return !k.current(now) })
	if excess := len(l.periods) - maxPeriods; excess > 0 {
		byStart := func(x, y periodKey) int { return cmp.Compare(x.Start, y.Start) }
		for _, k := range slices.SortedFunc(maps.Keys(l.periods), byStart)[:excess] {
			delete(l.periods, k)
		}
	}
}

// Periods is a part of a ledger, for another node.
type Periods struct {
	List  []Period `json:"list,omitempty"`
	Place Place    `json:"place"`          // where the next part begins
	More  bool     `json:"more,omitempty"` // the next part isn't empty
}

// After returns the periods that have changed after a place, in the order of their changes.
func (l *Ledger) After(place Place) Periods {
	l.mu.Lock()
	defer l.mu.Unlock()
	if place.Incarnation != l.self.Inc || place.Seq > l.seq {
		place = Place{Incarnation: l.self.Inc} // the place refers to another process
	}
	var changed []*Period
	for _, p := range l.periods {
		if p.seq > place.Seq {
			changed = append(changed, p)
		}
	}
	slices.SortFunc(changed, func(x, y *Period) int { return cmp.Compare(x.seq, y.seq) })
	out := Periods{Place: place, More: len(changed) > periodsAtOnce}
	for _, p := range changed[:min(len(changed), periodsAtOnce)] {
		out.List = append(out.List, p.clone())
		out.Place.Seq = p.seq
	}
	return out
}

// Take adds the periods of another ledger, where they are newer. The caller doesn't use them afterwards.
func (l *Ledger) Take(periods []Period) {
	if len(periods) == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range periods {
		if had := l.periods[p.periodKey]; p.Process == l.self || had != nil && had.Changes >= p.Changes {
			continue
		}
		maps.DeleteFunc(p.Handlers, func(_ string, t *turns) bool { return t == nil })
		l.seq++
		p.seq = l.seq
		l.periods[p.periodKey] = &p
	}
	l.trim(time.Now().Unix())
}
