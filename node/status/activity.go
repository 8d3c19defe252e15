package status

import (
	"math"
	"time"

	"github.com/botnode/botnode/shard"
)

// Limits of the handlers' statistics, which cover the last minutes. The program chooses the handlers' names, so
// maxHandlers keeps a mistake in the program from using up memory.
const (
	activitySeconds = 60 // how many seconds are counted one by one
	handlerMinutes  = 5  // how many minutes of each handler's runs are kept
	maxHandlers     = 500
)

// botCounters holds a node's counters for one bot.
type botCounters struct {
	totals                   Totals
	events, answers, failure secondRing
	expired                  secondRing // interactions that the node came to too late
	handlers                 map[string]*handlerStats
	worker                   *workerWatch // nil before the first call of WatchWorker
}

// secondRing is a ring of counts, one for each recent second.
type secondRing struct {
	at    int64 // the newest second that is counted, as Unix time
	count [activitySeconds + 2]uint32
}

// add adds n to the count of the second now.
func (s *secondRing) add(now int64, n uint32) {
	s.forward(now)
	s.count[now%int64(len(s.count))] += n
}

// forward advances the ring to now, clearing expired seconds.
func (s *secondRing) forward(now int64) {
	for at := max(s.at+1, now-activitySeconds-1); at <= now; at++ {
		s.count[at%int64(len(s.count))] = 0
	}
	s.at = max(s.at, now)
}

// list returns the last window of counts, oldest first. It omits the current and the previous second,
// which may be incomplete.
func (s *secondRing) list(now int64) []uint32 {
	s.forward(now)
	out := make([]uint32, activitySeconds)
	for i := range out {
		out[i] = s.count[(now-1-activitySeconds+int64(i))%int64(len(s.count))]
	}
	return out
}

// handlerStats holds a handler's runs in the last minutes.
type handlerStats [handlerMinutes]runStats

// runStats sums up a handler's runs in one or more minutes.
type runStats struct {
	Minute        int64 `json:"-"`
	Count, Failed uint64
	Unanswered    uint64 `json:",omitempty"`
	// Took is a histogram of the time from the event to the run's end: Took[i] counts the runs that took more than
	// bucketRatio^(i-1) and at most bucketRatio^i milliseconds.
	Took [60]uint32
}

// bucketRatio is the ratio between neighboring buckets. It makes a quantile accurate to a tenth.
const bucketRatio = 1.2

func (t *runStats) add(failed bool, age time.Duration) {
	t.Count++
	if failed {
		t.Failed++
	}
	i := int(math.Ceil(math.Log(max(float64(age)/1e6, 1)) / math.Log(bucketRatio)))
	t.Took[min(i, len(t.Took)-1)]++
}

func (t *runStats) merge(o *runStats) {
	t.Count += o.Count
	t.Failed += o.Failed
	t.Unanswered += o.Unanswered
	for i, n := range o.Took {
		t.Took[i] += n
	}
}

// quantile returns the time within which the given fraction of the runs ended, in milliseconds.
func (t *runStats) quantile(part float64) float64 {
	left := part * float64(t.Count)
	for i, n := range t.Took {
		left -= float64(n)
		if left <= 0 && n > 0 {
			return math.Pow(bucketRatio, float64(i)-0.5)
		}
	}
	return 0
}

// bot returns a bot's counters, and creates them if there are none. The caller holds r.mu.
func (r *Recorder) bot(name string) *botCounters {
	b := r.bots[name]
	if b == nil {
		b = &botCounters{handlers: make(map[string]*handlerStats)}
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
	second := time.Now().Unix() - 1 // the second in which the counted things happened
	b.events.add(second, uint32(more.Events))
	r.Series.count(name, second, func(p *Period) {
		p.Events += more.Events
		p.Requests += more.Requests
		p.Limited += more.Limited
	})
}

// RunEnded implements shard.Observer: it counts a run of a handler. name is the bot's name, and handled that of the
// handler or command.
func (r *Recorder) RunEnded(name, handled, result string, age time.Duration) {
	if result == shard.ResultLate {
		r.countExpired(name)
	}
	failed := result != shard.ResultOK
	if failed && result != shard.ResultFailed && result != shard.ResultPanicked && result != shard.ResultTimedOut {
		return // the run will be run again, or what stopped it is no fault of the bot's
	}
	now := time.Now().Unix()
	r.countFor(name, handled, now, func(t *runStats) { t.add(failed, age) })
	r.mu.Lock()
	defer r.mu.Unlock()
	b := r.bot(name)
	if failed {
		b.failure.add(now, 1)
	} else {
		b.answers.add(now, 1)
	}
}

// countFor applies change to the counts of a handler at the Unix second now.
func (r *Recorder) countFor(name, handled string, now int64, change func(*runStats)) {
	r.Series.count(name, now, func(p *Period) { p.countFor(handled, change) })
	r.mu.Lock()
	defer r.mu.Unlock()
	b := r.bot(name)
	h := b.handlers[handled]
	if h == nil {
		if len(b.handlers) == maxHandlers {
			return
		}
		h = new(handlerStats)
		b.handlers[handled] = h
	}
	t := &h[now/60%handlerMinutes]
	if t.Minute != now/60 {
		*t = runStats{Minute: now / 60}
	}
	change(t)
}

// recent sums the runs of the last minutes.
func (h *handlerStats) recent(now int64) (sum runStats) {
	for i := range h {
		if h[i].Minute > now/60-handlerMinutes {
			sum.merge(&h[i])
		}
	}
	return sum
}
