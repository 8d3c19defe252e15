package rest

import (
	"maps"
	"slices"
	"time"
)

// names is the part of what a limiter has learned that is the same for all channels, guilds and webhooks.
type names struct {
	Routes map[string]string // Discord's bucket name, by route
	Kinds  map[string]kind   // kind by bucket name, where known
}

// countNames returns how many routes and kinds this node knows.
func (l *localLimiter) countNames() int {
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

// report is what a node tells a new leader: all that it knows of the limits. Nodes share no clock, so times are
// relative to the moment of sending.
type report struct {
	Names   names
	Buckets []bucketReport
	Flights []flight
	Before  uint64          // the newest term of a previous leader that the node knew
	Led     uint64          // the newest term in which the node has led, or of which it has got a full report
	Resting [identities]int // slots of the global limit that ended requests still hold
	Sure    time.Duration   `json:",omitempty"` // age of mode.trustAfter; 0 if unset
}

// bucketReport is what a node knows of a bucket, both as a window and as a refilling bucket.
type bucketReport struct {
	Name, Major string
	Identity    Identity
	Stops       map[string]stopReport `json:",omitempty"`

	// The bucket as a window.
	Limit, Remaining int
	Reset            int64
	ResetIn, Length  time.Duration
	Lost             []time.Duration `json:",omitempty"`

	// The bucket as a refill. Least and Most bound the time that one slot takes to come back. Unseen counts the
	// requests that were sent and never answered.
	WholeIn, Least, Most time.Duration
	Unseen               int `json:",omitempty"`

	Seen time.Duration `json:",omitempty"` // age of bucket.newestAnswered; 0 if unset
}

// stopReport is a stop in a report.
type stopReport struct {
	For   time.Duration
	Scope Scope
}

// report returns what this node knows of its buckets and of the global limit. It omits the buckets that have all their
// slots, since the next request learns their counts again.
func (l *localLimiter) report(now time.Time) *report {
	k := &report{Names: l.names()}
	for _, b := range l.buckets {
		if b.isReportable() && !b.whole(now) {
			k.Buckets = append(k.Buckets, b.report(now))
		}
	}
	k.Sure = ago(now, l.mode.trustAfter)
	for i := range k.Resting {
		k.Resting[i] = l.lanes[i].used(now) - l.lanes[i].inflight
	}
	return k
}

// isReportable reports whether the bucket's counts are of use to another node.
func (b *bucket) isReportable() bool { return b.state == known && !b.key.provisional && !b.key.exempt }

// ago turns a time into an age, since nodes share no clock. The age 0 stands for the zero time. Any other age has its
// lowest bit set, so that it can't be 0.
func ago(now, at time.Time) time.Duration {
	if at.IsZero() {
		return 0
	}
	return now.Sub(at) | 1
}

func (b *bucket) report(now time.Time) bucketReport {
	w := &b.window
	r := &b.refill
	w.roll(now)
	k := bucketReport{
		Name: b.key.name, Major: b.key.major, Identity: b.key.identity, Stops: map[string]stopReport{},
		Limit: w.limit, Remaining: w.remaining, Reset: w.reset, ResetIn: w.resetAt.Sub(now), Length: w.length,
		WholeIn: r.wholeAt.Sub(now), Least: r.minPerSlot, Most: r.maxPerSlot, Unseen: len(r.lost),
		Seen: ago(now, b.newestAnswered),
	}
	if w.byLocalClock {
		k.Reset = 0 // the local clock means nothing to another node
	}
	for _, at := range w.lost {
		k.Lost = append(k.Lost, at.Sub(now))
	}
	for key, s := range b.stops {
		if s.until.After(now) {
			k.Stops[key] = stopReport{s.until.Sub(now), s.scope}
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
	if at := now.Add(-k.Sure); k.Sure != 0 && at.After(l.mode.trustAfter) {
		l.mode.trustAfter = at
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

// changed reports the buckets used since a time, for a follower. It omits lost requests, which only the leader counts.
func (l *localLimiter) changed(since, now time.Time) []bucketReport {
	var out []bucketReport
	for _, b := range l.buckets {
		if b.isReportable() && !b.used.Before(since) {
			k := b.report(now)
			k.Lost = nil
			k.Unseen = 0
			out = append(out, k)
		}
	}
	return out
}

// mergeReport merges another node's report of the bucket. For each count it keeps the value that leaves less room. It
// adds nothing up, because the report may repeat what this node has itself reported when the other node was the leader.
func (b *bucket) mergeReport(now time.Time, k bucketReport) {
	for key, s := range k.Stops {
		b.stop(key, stop{now.Add(s.For), s.Scope})
	}
	b.state = known
	b.used = now
	if at := now.Add(-k.Seen); k.Seen != 0 && at.After(b.newestAnswered) {
		b.newestAnswered = at
	}
	b.window.mergeReport(now, k)
	b.refill.forgetLostBefore(b.newestAnswered)
	if len(b.refill.lost) > 0 && k.Unseen > 0 {
		b.trustAfter = now
	}
	b.refill.mergeReport(now, k)
}

func (r *refill) mergeReport(now time.Time, k bucketReport) {
	r.bound(k.Limit, k.Least, k.Most)
	r.notWholeBefore(now.Add(k.WholeIn))
	r.fewestLeft = 0
	r.lost = mergeLost(r.lost, slices.Repeat([]time.Time{now}, max(min(k.Unseen, k.Limit), 0)))
}

// mergeLost merges two nodes' times of lost requests, taking them for the same requests. It pairs the times from the
// latest backwards, and keeps the later time of each pair. The result is ascending, and reuses one of the arguments.
func mergeLost(longer, shorter []time.Time) []time.Time {
	if len(longer) < len(shorter) {
		longer, shorter = shorter, longer
	}
	slices.SortFunc(longer, time.Time.Compare)
	slices.SortFunc(shorter, time.Time.Compare)
	paired := longer[len(longer)-len(shorter):]
	for i, at := range shorter {
		if at.After(paired[i]) {
			paired[i] = at
		}
	}
	return longer
}

// mergeReport merges another node's report into the window, as count does with an answer.
func (w *window) mergeReport(now time.Time, k bucketReport) {
	resetAt := now.Add(k.ResetIn)
	if k.Reset == 0 {
		k.Reset = resetAt.UnixMilli()
		w.byLocalClock = true
	}
	isOfPastWindow := w.rolled || k.Reset < w.reset-sameWindow // such a report says nothing of the current window
	switch {
	case k.Reset > w.reset+sameWindow: // a new window
		w.limit = k.Limit
		w.remaining = k.Remaining
		w.reset = k.Reset
		w.resetAt = resetAt
		w.rolled = false
	case !isOfPastWindow:
		w.remaining = min(w.remaining, k.Remaining)
	}
	w.length = max(w.length, k.Length)
	reported := make([]time.Time, len(k.Lost))
	for i, d := range k.Lost {
		reported[i] = now.Add(d)
	}
	w.lost = mergeLost(w.lost, reported)
	w.roll(now)
}
