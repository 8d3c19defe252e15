package shard

import (
	"slices"
	"sync"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// maxUrgentWaits is how many waiting requests of one run count as urgent at a time. More would hold up the urgent
// requests of other runs.
const maxUrgentWaits = 20

// limitWaits keeps account of a run's requests that wait for Discord's limits. It is safe for concurrent use.
type limitWaits struct {
	ctx       *deadlineContext
	aloneMark *aloneMark // nil unless the run began alone

	mu      sync.Mutex // guards what follows
	urgent  bool
	waiting []*func() // for each request, the function that makes it urgent
}

// BeginRequest implements rest.Waits.
func (w *limitWaits) BeginRequest() (end func()) { return w.aloneMark.wait() }

// BeginWait implements rest.Waits.
func (w *limitWaits) BeginWait(hurry func()) (urgent bool, end func()) {
	w.ctx.pause()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waiting = append(w.waiting, &hurry)
	return w.urgent && len(w.waiting) <= maxUrgentWaits, func() {
		w.mu.Lock()
		w.waiting = slices.DeleteFunc(w.waiting, func(f *func()) bool { return f == &hurry })
		w.mu.Unlock()
		w.ctx.resume()
	}
}

// promote makes the run urgent, including the requests that are waiting already.
func (w *limitWaits) promote() {
	w.mu.Lock()
	first := slices.Clone(w.waiting[:min(len(w.waiting), maxUrgentWaits)])
	w.urgent = true
	w.mu.Unlock()
	for _, f := range first {
		(*f)()
	}
}

// promote makes the execution urgent, since a person waits behind it.
func (x *execution) promote() {
	x.promoted.Store(true)
	if inv := x.current.Load(); inv != nil {
		inv.waits.promote()
	}
}

// aloneMark keeps an entry from being blamed for a crash while its run only waits for Discord. An entry that is
// suspected of crashing the nodes that run it is marked in the log, and runs alone. If its node dies while the entry is
// marked, the entry is given up. But a run that only waits can't be the cause of a crash. So aloneMark takes the mark
// off for the time of each request.
type aloneMark struct {
	x *execution

	mu       sync.Mutex // guards what follows, and is held during a commit to keep the commits in order
	unmarked bool
	attempts uint32 // the entry's count after the last unmarking; this node may not have applied that yet
}

// wait takes the mark off, and returns the function that puts it back. It accepts a nil receiver.
func (s *aloneMark) wait() (end func()) {
	if s == nil || s.x.run.Entry.Deaths > protocol.MaxExcusedDeaths {
		return func() {}
	}
	s.set(false)
	return func() { s.set(true) }
}

// set records in the log whether the entry runs alone. A failure of the commit is tolerated. If the mark isn't put
// back, a guilty entry is found after one more death. If it isn't taken off, the entry can be blamed while it waits.
func (s *aloneMark) set(alone bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	x := s.x
	marked := !s.unmarked
	// From MarkedUntil on, the lanes remove the mark and begin other runs.
	isRemovedForGood := x.run.MarkedUntil != 0 && x.d.m.now() >= x.run.MarkedUntil
	if marked == alone || isRemovedForGood || x.ended.Load() || x.ctx.Err() != nil {
		return
	}
	e := x.run.Entry
	x.d.m.o.Machine.View(func(_ uint64, state *fsm.State) {
		if b := state.Bot(e.Bot); b != nil {
			if now, ok := b.Entry(e.Shard, e.Pos); ok {
				e = now
			}
		}
	})
	s.attempts = max(s.attempts, e.Attempts)
	res, err := x.commit(&fsm.Fail{
		Bot: e.Bot, Shard: e.Shard, Pos: e.Pos, Runner: x.d.m.o.Self, Attempts: s.attempts, Retries: e.Retries,
		Alone: alone,
	}, nil)
	s.unmarked = !alone
	if s.unmarked && err == nil && res.Code == fsm.OK {
		s.attempts++
	}
}
