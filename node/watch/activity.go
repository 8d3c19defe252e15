package watch

import (
	"math"
	"time"

	"github.com/botnode/botnode/shard"
)

// Limits of the handlers' statistics, which cover the last minutes. The program chooses the handlers'
// names; maxHandlers keeps a mistake there from using up memory.
const (
	window      = 60 // seconds
	minutes     = 5
	maxHandlers = 500
)

// bot holds a node's counters for one bot.
type bot struct {
	totals                   Totals
	events, answers, failure seconds
	handlers                 map[string]*handler
	// workerVersion is that of the last active copy, once hasWorker is set.
	workerVersion uint64
	hasWorker     bool
}

// seconds is a ring of counts, one for each recent second.
type seconds struct {
	at    int64 // the newest second that is counted, as Unix time
	count [window + 2]uint32
}

// add counts n in a second.
func (s *seconds) add(now int64, n uint32) {
	s.forward(now)
	s.count[now%int64(len(s.count))] += n
}

// forward advances the ring to now, clearing expired seconds.
func (s *seconds) forward(now int64) {
	for at := max(s.at+1, now-window-1); at <= now; at++ {
		s.count[at%int64(len(s.count))] = 0
	}
	s.at = max(s.at, now)
}

// list returns the last window of counts, oldest first. It omits the current and the previous second,
// which may be incomplete.
func (s *seconds) list(now int64) []uint32 {
	s.forward(now)
	out := make([]uint32, window)
	for i := range out {
		out[i] = s.count[(now-1-window+int64(i))%int64(len(s.count))]
	}
	return out
}

// handler holds a handler's turns in the last minutes.
type handler [minutes]turns

// turns sums up a handler's turns in one or more minutes.
type turns struct {
	Minute        int64 `json:"-"`
	Count, Failed uint64
	// Took is a histogram of the time from the event to the turn's end: Took[i] counts the turns that
	// took more than step^(i-1) and at most step^i milliseconds.
	Took [60]uint32
}

// step is the ratio between neighboring buckets. It makes a quantile accurate to a tenth.
const step = 1.2

func (t *turns) add(failed bool, age time.Duration) {
	t.Count++
	if failed {
		t.Failed++
	}
	i := int(math.Ceil(math.Log(max(float64(age)/1e6, 1)) / math.Log(step)))
	t.Took[min(i, len(t.Took)-1)]++
}

func (t *turns) merge(o *turns) {
	t.Count += o.Count
	t.Failed += o.Failed
	for i, n := range o.Took {
		t.Took[i] += n
	}
}

// quantile returns the time within which the given fraction of the turns ended, in milliseconds.
func (t *turns) quantile(part float64) float64 {
	left := part * float64(t.Count)
	for i, n := range t.Took {
		if left -= float64(n); left <= 0 && n > 0 {
			return math.Pow(step, float64(i)-0.5)
		}
	}
	return 0
}

func (r *Recorder) bot(name string) *bot {
	b := r.bots[name]
	if b == nil {
		b = &bot{handlers: make(map[string]*handler)}
		r.bots[name] = b
	}
	return b
}

// Totals are what a process has counted for a bot so far.
type Totals struct {
	Events   uint64 // read from Discord
	Requests uint64
	Limited  uint64 // responses with the status 429
}

// Count records a bot's totals. It is called each second.
func (r *Recorder) Count(name string, now Totals) {
	r.mu.Lock()
	defer r.mu.Unlock()
	b := r.bot(name)
	// A total falls when a shard leaves, or when the API's address changes.
	rise := func(n, before uint64) uint64 { return n - min(before, n) }
	more := Totals{
		rise(now.Events, b.totals.Events), rise(now.Requests, b.totals.Requests), rise(now.Limited, b.totals.Limited),
	}
	b.totals = now
	if more == (Totals{}) {
		return
	}
	second := time.Now().Unix() - 1 // in which it happened
	b.events.add(second, uint32(more.Events))
	r.Ledger.count(name, second, func(p *Period) {
		p.Events += more.Events
		p.Requests += more.Requests
		p.Limited += more.Limited
	})
}

// TurnEnded implements shard.Witness: it counts a turn of a handler.
func (r *Recorder) TurnEnded(name, handled, result string, age time.Duration) {
	failed := result != shard.ResultOK
	if failed && result != shard.ResultFailed && result != shard.ResultPanicked && result != shard.ResultTimedOut {
		return // the turn will be run again, or what stopped it is no fault of the bot's
	}
	now := time.Now().Unix()
	r.Ledger.count(name, now, func(p *Period) { p.addTurn(handled, failed, age) })
	r.mu.Lock()
	defer r.mu.Unlock()
	b := r.bot(name)
	if failed {
		b.failure.add(now, 1)
	} else {
		b.answers.add(now, 1)
	}
	h := b.handlers[handled]
	if h == nil {
		if len(b.handlers) == maxHandlers {
			return
		}
		h = new(handler)
		b.handlers[handled] = h
	}
	t := &h[now/60%minutes]
	if t.Minute != now/60 {
		*t = turns{Minute: now / 60}
	}
	t.add(failed, age)
}

// lately sums the turns of the last minutes.
func (h *handler) lately(now int64) (sum turns) {
	for i := range h {
		if h[i].Minute > now/60-minutes {
			sum.merge(&h[i])
		}
	}
	return sum
}
