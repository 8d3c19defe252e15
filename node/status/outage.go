package status

import (
	"time"

	"github.com/botnode/botnode/admin/api"
)

// A node acts only while a leader answers it. A node's lapse is a time in which no leader did, whether the node was
// running or not. An outage is a time in which all nodes had a lapse, so that the cluster was down.

// Lapse is a node's newest lapse, as it tells another node. Its times count back from the report, so that the nodes'
// clocks needn't agree.
type Lapse struct {
	BeganMS int64 `json:"began_ms"` // 0 if no leader had answered the node before
	EndedMS int64 `json:"ended_ms"` // 0 while it lasts
}

// lapseAfter is how long a node must have had no answer from a leader before it reports an ongoing lapse. It is
// somewhat more than the 200 ms between two requests.
const lapseAfter = 500 * time.Millisecond

// AnsweredBefore notes when a leader last answered an earlier process of this node.
func (r *Recorder) AnsweredBefore(at time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if at.Before(time.Now()) { // a time in the future means that the clock was set back
		r.answered = at
	}
}

// LeaderAnswered implements shard.Observer.
func (r *Recorder) LeaderAnswered(lapsed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if lapsed {
		r.lapse = span{r.answered, now}
		r.outage = r.lapse
		select {
		case r.lapsed <- struct{}{}:
		default:
		}
	}
	r.answered = now
	select {
	case r.wasAnswered <- struct{}{}:
	default:
	}
}

// Answered signals that LastAnswered has changed.
func (r *Recorder) Answered() <-chan struct{} { return r.wasAnswered }

// LastAnswered returns when a leader last answered this node; zero for never.
func (r *Recorder) LastAnswered() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.answered
}

// Lapsed signals that a lapse of this node has ended. The lapse counts as an outage until IntersectLapse shows
// otherwise.
func (r *Recorder) Lapsed() <-chan struct{} { return r.lapsed }

// newestLapse returns the lapse for this node's report. The caller holds r.mu.
func (r *Recorder) newestLapse() *Lapse {
	s := r.lapse
	if s.to.IsZero() || time.Since(r.answered) > lapseAfter {
		s = span{from: r.answered}
	}
	return &Lapse{BeganMS: ago(s.from), EndedMS: ago(s.to)}
}

// ago returns the milliseconds since t, which are 0 only for the zero time.
func ago(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return max(time.Since(t).Milliseconds(), 1)
}

// IntersectLapse narrows the outage to what it shares with another node's lapse. l is nil if that node's version
// reports none; nothing is known of an outage then.
func (r *Recorder) IntersectLapse(l *Lapse) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l == nil {
		r.outage = span{}
		return
	}
	now := time.Now()
	if from := now.Add(-time.Duration(l.BeganMS) * time.Millisecond); l.BeganMS > 0 && from.After(r.outage.from) {
		r.outage.from = from
	}
	if to := now.Add(-time.Duration(l.EndedMS) * time.Millisecond); to.Before(r.outage.to) {
		r.outage.to = to
	}
	if !r.outage.from.Before(r.outage.to) {
		r.outage = span{}
	}
}

// NoteOutage puts the outage into the timeline, if there was one, and returns its length.
func (r *Recorder) NoteOutage() (length time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if o := r.outage; !o.from.IsZero() {
		length = o.to.Sub(o.from)
		r.add(&r.seen, api.Happening{
			Kind: api.HappenedDown, SinceMS: o.from.UnixMilli(), AtMS: o.to.UnixMilli(),
			SilenceMS: milliseconds(length),
		})
	}
	return length
}
