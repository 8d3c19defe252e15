package rest

import (
	"maps"
	"slices"
	"time"
)

// names is what the limiter has learned that holds for all resources.
type names struct {
	Routes map[string]string // Discord's bucket name, by route
	Kinds  map[string]kind   // kind by bucket name, where known
}

// named returns how many routes and kinds this node knows.
func (l *localLimiter) named() int {
	n := len(l.routes)
	for _, of := range l.kinds {
		if *of != unsure {
			n++
		}
	}
	return n
}

// names returns the routes and kinds that this node knows.
func (l *localLimiter) names() names {
	n := names{Routes: maps.Clone(l.routes), Kinds: map[string]kind{}}
	for name, of := range l.kinds {
		if *of != unsure {
			n.Kinds[name] = *of
		}
	}
	return n
}

// mergeNames merges the routes and kinds that another node knows.
func (l *localLimiter) mergeNames(n names, now time.Time) {
	for route, name := range n.Routes {
		if _, ok := l.routes[route]; !ok {
			l.nameRoute(route, name, now)
		}
	}
	for name, of := range n.Kinds {
		if mine := l.kindOf(bucketKey{name: name}); *mine == unsure {
			*mine = min(of, refilling)
		}
	}
}

// report is what a node tells a new leader. Times are relative to the moment of sending.
type report struct {
	Names   names
	Buckets []bucketReport
	Flights []flight
	Before  uint64          // the newest term of a previous leader that the node knew
	Led     uint64          // the newest term in which it led, or that it got a full report on
	Resting [identities]int // slots of the global limit that ended requests still hold
	Sure    time.Duration   `json:",omitempty"` // age of mode.sure; 0 if unset
}

// bucketReport is what a node knows of a bucket, both as a window and as a refilling bucket.
type bucketReport struct {
	Name, Major          string
	Identity             Identity
	Stops                map[string]stopReport `json:",omitempty"`
	Limit, Remaining     int
	Reset                int64
	ResetIn, Length      time.Duration
	Lost                 []time.Duration `json:",omitempty"`
	WholeIn, Least, Most time.Duration
	Unseen               int           `json:",omitempty"`
	Seen                 time.Duration `json:",omitempty"` // age of bucket.seen; 0 if unset
}

// stopReport is a stop in a report.
type stopReport struct {
	For   time.Duration
	Scope Scope
}

// report reports this node's buckets and lanes. It omits whole buckets, which the next request learns again.
func (l *localLimiter) report(now time.Time) *report {
	k := &report{Names: l.names()}
	for _, b := range l.buckets {
		if b.state == known && !b.key.provisional && !b.key.exempt && !b.whole(now) {
			k.Buckets = append(k.Buckets, b.report(now))
		}
	}
	k.Sure = ago(now, l.mode.sure)
	for i := range k.Resting {
		k.Resting[i] = l.lanes[i].used(now) - l.lanes[i].inflight
	}
	return k
}

// ago turns a time into an age, since nodes share no clock. Only the zero time gives 0.
func ago(now, at time.Time) time.Duration {
	if at.IsZero() {
		return 0
	}
	return now.Sub(at) | 1
}

func (b *bucket) report(now time.Time) bucketReport {
	w, r := &b.window, &b.refill
	w.roll(now)
	k := bucketReport{
		Name: b.key.name, Major: b.key.major, Identity: b.key.identity, Stops: map[string]stopReport{},
		Limit: w.limit, Remaining: w.remaining, Reset: w.reset, ResetIn: w.resetAt.Sub(now), Length: w.length,
		WholeIn: r.wholeAt.Sub(now), Least: r.least, Most: r.most, Unseen: len(r.lost), Seen: ago(now, b.seen),
	}
	if w.ours {
		k.Reset = 0 // the local clock means nothing to another node
	}
	for _, at := range w.lost {
		k.Lost = append(k.Lost, at.Sub(now))
	}
	for route, s := range b.stops {
		if s.until.After(now) {
			k.Stops[route] = stopReport{s.until.Sub(now), s.scope}
		}
	}
	return k
}

// mergeReport merges another node's report.
func (l *localLimiter) mergeReport(k *report, now time.Time) {
	l.mergeNames(k.Names, now)
	l.mergeBuckets(k.Buckets, now)
	for i, n := range k.Resting {
		l.lanes[i].holdUntil(n, now.Add(laneRest))
	}
	if at := now.Add(-k.Sure); k.Sure != 0 && at.After(l.mode.sure) {
		l.mode.sure = at
	}
}

// mergeBuckets merges another node's reports of buckets.
func (l *localLimiter) mergeBuckets(known []bucketReport, now time.Time) {
	for _, b := range known {
		if b.Identity < identities && b.Limit > 0 {
			l.get(bucketKey{name: b.Name, major: b.Major, identity: b.Identity}).mergeReport(now, b)
		}
	}
}

// changed reports the buckets used since a time. It omits lost requests, which the receiver would count
// again with each report.
func (l *localLimiter) changed(since, now time.Time) []bucketReport {
	var out []bucketReport
	for _, b := range l.buckets {
		if b.state == known && !b.key.provisional && !b.key.exempt && !b.used.Before(since) {
			k := b.report(now)
			k.Lost = nil
			k.Unseen = 0
			out = append(out, k)
		}
	}
	return out
}

// mergeReport merges another node's report of the bucket. For each count it keeps the value that leaves less room.
func (b *bucket) mergeReport(now time.Time, k bucketReport) {
	for route, s := range k.Stops {
		b.stop(route, stop{now.Add(s.For), s.Scope})
	}
	b.state = known
	b.used = now
	if at := now.Add(-k.Seen); k.Seen != 0 && at.After(b.seen) {
		b.seen = at
	}
	b.window.mergeReport(now, k)
	b.refill.bound(k.Limit, k.Least, k.Most)
	b.refill.whole(now.Add(k.WholeIn))
	for range min(k.Unseen, k.Limit) {
		b.refill.lost = append(b.refill.lost, now)
	}
}

func (w *window) mergeReport(now time.Time, k bucketReport) {
	resetAt := now.Add(k.ResetIn)
	if k.Reset == 0 {
		k.Reset = resetAt.UnixMilli()
		w.ours = true
	}
	switch {
	case k.Reset > w.reset+sameWindow:
		w.limit = k.Limit
		w.remaining = k.Remaining
		w.reset = k.Reset
		w.resetAt = resetAt
		w.rolled = false
	case w.rolled || k.Reset < w.reset-sameWindow: // a past window; ignored, as in count
	default:
		w.remaining = min(w.remaining, k.Remaining)
	}
	w.length = max(w.length, k.Length)
	for _, d := range k.Lost {
		w.lost = append(w.lost, now.Add(d))
	}
	slices.SortFunc(w.lost, time.Time.Compare)
	w.roll(now)
}
