package sim

import (
	"math/rand/v2"
	"sync"
	"time"
)

// latency is the time that a REST request takes, as if Discord were far away.
type latency struct {
	mu       sync.Mutex // guards what follows
	rng      *rand.Rand
	min, max time.Duration
}

func newLatency(o *Options) *latency {
	l := &latency{rng: newRand(o.Seed)}
	l.set(o.Latency, o.LatencyMax)
	return l
}

func (l *latency) set(least, most time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.min = max(0, least)
	l.max = max(l.min, most)
}

// next is the time that the next request takes.
func (l *latency) next() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.max == l.min {
		return l.min
	}
	return l.min + time.Duration(l.rng.Int64N(int64(l.max-l.min)+1))
}

// SetLatency sets the latency of later REST requests: a random time between least and most, or
// always least if most isn't larger. Zero means no latency.
func (s *Server) SetLatency(least, most time.Duration) { s.latency.set(least, most) }
