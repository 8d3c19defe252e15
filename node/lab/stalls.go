package lab

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/author/interactions"
	"github.com/botnode/botnode/internal/base/pause"
)

// stallCheck is how often the lab checks that its process is running. If a check comes twice as late, the process has
// stalled.
const stallCheck = 50 * time.Millisecond

// stalls records the times in which the bot couldn't have answered: the process got no processor, or the cluster
// didn't serve. See Options.ExcuseStalls.
type stalls struct {
	mu    sync.Mutex // guards what follows
	last  time.Time  // of the last check
	spans []span     // in order, and before last
}

type span struct{ from, to time.Time }

// watch records stalls until ctx ends.
func (s *stalls) watch(ctx context.Context, serving func() bool) {
	for pause.For(ctx, stallCheck) == nil {
		serves := serving()
		s.checked(time.Now(), serves)
	}
}

// checked records one check. The time since the previous check counts as a stall if the cluster doesn't serve, or if
// the check is late.
func (s *stalls) checked(now time.Time, serving bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.spans = slices.DeleteFunc(s.spans, func(old span) bool { return now.Sub(old.to) > interactions.TokenWindow })
	if !serving || now.Sub(s.last) > 2*stallCheck {
		if n := len(s.spans); n > 0 && s.spans[n-1].to.Equal(s.last) {
			s.spans[n-1].to = now // the stall goes on
		} else {
			s.spans = append(s.spans, span{s.last, now})
		}
	}
	s.last = now
}

// between returns how much of the time from since to now was lost to stalls.
func (s *stalls) between(since, now time.Time) (lost time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	spans := s.spans
	if now.Sub(s.last) > 2*stallCheck { // the process has just woken up, and the check hasn't run yet
		spans = append(slices.Clip(spans), span{s.last, now})
	}
	for _, x := range spans {
		lost += max(0, min(x.to.Sub(x.from), x.to.Sub(since)))
	}
	return lost
}

// excuseStalls starts to record stalls, and returns how much time they have taken since a moment.
func (l *Lab) excuseStalls(ctx context.Context) func(since time.Time) time.Duration {
	s := &stalls{last: time.Now()}
	l.labelled(func() { l.watching.Go(func() { s.watch(ctx, l.responsive) }) })
	return func(since time.Time) time.Duration { return s.between(since, time.Now()) }
}

// responsive reports whether the cluster serves, and every living node may act.
func (l *Lab) responsive() bool {
	living := l.Living()
	stale := func(id string) bool {
		n := l.Node(id)
		return n == nil || n.Freshness().Stale
	}
	return len(living) > 0 && !slices.ContainsFunc(living, stale) && l.Serving() == nil
}
