// Package logthrottle keeps repeated events from flooding a log, without hiding how often they occur.
package logthrottle

import (
	"sync"
	"time"

	"go.uber.org/zap"
)

// Every is the time between two log lines about events of one kind.
const Every = time.Minute

// LastKey is the key of the field that Now returns.
const LastKey = "last_at"

// Now returns a field with the time of an event. Its line may be written up to a minute later, so call Now before Add.
func Now() zap.Field { return zap.Time(LastKey, time.Now()) }

// Log logs the first event of a kind at once, and later ones in one line per minute, until a minute
// passes without any. Keep the kinds few: each active kind has a timer. The zero value is ready,
// and safe for concurrent use.
type Log[K comparable] struct {
	mu     sync.Mutex // guards what follows
	kinds  map[K]*pending
	closed bool
}

// pending is what has happened since the last line about a kind.
type pending struct {
	times int
	write func(times int) // from the latest Add
	timer *time.Timer
}

// Add counts an event. write logs it; times is the number of events since the previous line, including this
// one. write is called now, or at the end of the minute unless a later Add replaces it.
func (t *Log[K]) Add(kind K, write func(times int)) {
	if !t.keep(kind, write) {
		write(1)
	}
}

// keep records an event, and reports whether its line is deferred to the end of the minute.
func (t *Log[K]) keep(kind K, write func(times int)) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.kinds[kind]; p != nil {
		p.times++
		p.write = write
		return true
	}
	if t.closed {
		return false
	}
	if t.kinds == nil {
		t.kinds = make(map[K]*pending)
	}
	t.kinds[kind] = &pending{timer: time.AfterFunc(Every, func() { t.minute(kind) })}
	return false
}

// minute logs a kind's pending events, or forgets the kind if there are none.
func (t *Log[K]) minute(kind K) {
	t.mu.Lock()
	p := t.kinds[kind]
	if p == nil { // closed meanwhile
		t.mu.Unlock()
		return
	}
	times := p.times
	write := p.write
	p.times = 0
	p.write = nil
	if times > 0 {
		p.timer.Reset(Every)
	} else {
		delete(t.kinds, kind)
	}
	t.mu.Unlock()
	if times > 0 {
		write(times)
	}
}

// Close logs all pending events. Later events are logged at once.
func (t *Log[K]) Close() {
	t.mu.Lock()
	kinds := t.kinds
	t.kinds = nil
	t.closed = true
	t.mu.Unlock()
	for _, p := range kinds {
		p.timer.Stop()
		if p.times > 0 {
			p.write(p.times)
		}
	}
}
