package pause

import (
	"context"
	"sync"
	"time"
)

// Beat is the interval of a clock to which a process aligns its periodic work. Waking an idle process costs more than
// most of that work, so all loops whose periods are multiples of Beat wake at the same instants (beats).
const Beat = 200 * time.Millisecond

// Next returns the wait before the next run of periodic work. If period is a multiple of Beat, the wait ends at the
// last beat within it; any other period is returned as it is.
func Next(period time.Duration) time.Duration {
	if period%Beat != 0 {
		return period
	}
	wait := period - time.Duration(time.Now().UnixNano())%Beat
	if wait < Beat/10 {
		wait += Beat // a caller that is early must not run twice for one beat
	}
	return wait
}

// Every calls f once per period until ctx ends. The calls fall on beats if the period allows it: see Next.
func Every(ctx context.Context, period time.Duration, f func(now time.Time)) {
	timer := time.NewTimer(Next(period))
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-timer.C:
			timer.Reset(Next(period))
			f(now)
		}
	}
}

// Ticker is like time.Ticker, but its ticks fall on beats if the period allows it: see Next.
type Ticker struct {
	C <-chan time.Time

	mu    sync.Mutex  // guards timer
	timer *time.Timer // nil once stopped
}

// NewTicker starts a Ticker.
func NewTicker(period time.Duration) *Ticker {
	c := make(chan time.Time, 1)
	t := &Ticker{C: c}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.timer = time.AfterFunc(Next(period), func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.timer == nil {
			return
		}
		t.timer.Reset(Next(period))
		select {
		case c <- time.Now():
		default:
		}
	})
	return t
}

// Stop ends the ticks. It is called once.
func (t *Ticker) Stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.timer.Stop()
	t.timer = nil
}
