package status

import (
	"maps"
	"time"

	"github.com/botnode/botnode/fsm"
)

// span is a stretch of time. If from is zero, its start is unknown. If to is zero, it hasn't ended.
type span struct{ from, to time.Time }

const (
	// grantLag is how long before a shard's Grant the old owner may have answered again, and still count as silent. The
	// leader had decided on the Grant by then.
	grantLag = time.Second
	// startLag is how long after an outage a shard's Grant may come, while the leader waits for more nodes.
	startLag = 2 * time.Minute
	// keepSilent is how long a process's silence is remembered once its node runs another process.
	keepSilent = time.Hour
)

// LinkDown notes since when the link to a process has been down.
func (r *Recorder) LinkDown(process fsm.NodeRef, since time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.silent[process] = span{from: since}
}

// LinkUp notes that the link to a process is up.
func (r *Recorder) LinkUp(process fsm.NodeRef) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.silent[process] = span{from: r.silent[process].from, to: time.Now()}
	maps.DeleteFunc(r.silent, func(p fsm.NodeRef, s span) bool {
		return p.ID == process.ID && p.Inc < process.Inc-1 && time.Since(s.from) > keepSilent
	})
}

// SilentSince implements shard.Observer. If this process has never had a link to the other process, the other one ended
// before this one began. If that was in an outage of the cluster, the other process's shards have been silent since the
// outage began.
func (r *Recorder) SilentSince(process fsm.NodeRef, at time.Time) time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	s, linked := r.silent[process]
	if !linked {
		if at.Sub(r.outage.to) < startLag {
			return r.outage.from
		}
		return time.Time{}
	}
	if s.to.IsZero() || at.Sub(s.to) < grantLag {
		return s.from
	}
	return time.Time{}
}
