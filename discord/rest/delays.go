package rest

import (
	"context"
	"sync"
	"time"
)

// Cause says what a request waits for, in words that follow "for" in the status.
type Cause string

// The causes. A wait that names none has ForNode, so that no wait goes unreported.
const (
	ForNode      Cause = "the node"
	ForLimit     Cause = "Discord's rate limits"
	ForBan       Cause = "the end of a ban by Cloudflare"
	ForCluster   Cause = "contact with a majority of the cluster"
	ForFiles     Cause = "the commit of the worker's files"
	ForEarlier   Cause = "an earlier request of the same event or interaction"
	ForBuffers   Cause = "room in the proxy's buffers"
	ForOtherSide Cause = "" // Discord's answer, or the caller's body. That is no delay by botnode
)

// Delayed describes the requests that wait for one Cause.
type Delayed struct {
	Requests int
	// Longest is how long botnode has delayed the oldest of them, and Route is its Route.Key.
	Longest time.Duration
	Route   string
}

// delays has the requests that are in progress, and how long botnode has delayed each.
type delays struct {
	mu   sync.Mutex // guards open, and the fields of its keys
	open map[*delay]struct{}
}

// delay follows one request.
type delay struct {
	all    *delays
	route  string
	cause  Cause
	since  time.Time     // of the last change of cause
	before time.Duration // the delay up to then
}

// Follow makes a request count for Delayed until end is called. RoundTrip does that by itself; a caller needs Follow if
// it holds the request before that. All requests with the returned context count as one.
func (t *RoundTripper) Follow(ctx context.Context, route Route) (_ context.Context, end func()) {
	d, end := t.delays.follow(ctx, route)
	return context.WithValue(ctx, delayKey, d), end
}

// follow returns the delay of a context, or begins a new one.
func (ds *delays) follow(ctx context.Context, route Route) (d *delay, end func()) {
	if d, ok := ctx.Value(delayKey).(*delay); ok {
		return d, func() {}
	}
	d = &delay{all: ds, route: route.Key, cause: ForNode, since: time.Now()}
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if ds.open == nil {
		ds.open = map[*delay]struct{}{}
	}
	ds.open[d] = struct{}{}
	return d, func() {
		ds.mu.Lock()
		defer ds.mu.Unlock()
		delete(ds.open, d)
	}
}

// WaitFor notes what the request of a context from Follow waits for, until end is called.
func WaitFor(ctx context.Context, cause Cause) (end func()) {
	d, _ := ctx.Value(delayKey).(*delay)
	return d.waitFor(cause)
}

// waitFor accepts a nil receiver.
func (d *delay) waitFor(cause Cause) (end func()) {
	if d == nil {
		return func() {}
	}
	former := d.change(cause)
	return func() { d.change(former) }
}

func (d *delay) change(cause Cause) (former Cause) {
	d.all.mu.Lock()
	defer d.all.mu.Unlock()
	now := time.Now()
	former = d.cause
	d.before = d.total(now)
	d.since = now
	d.cause = cause
	return former
}

// total returns the request's delay so far. The caller holds the lock.
func (d *delay) total(now time.Time) time.Duration {
	if d.cause == ForOtherSide {
		return d.before
	}
	return d.before + now.Sub(d.since)
}

// Delayed returns the requests that wait now, and that botnode has delayed by at least the time least.
func (t *RoundTripper) Delayed(least time.Duration) map[Cause]Delayed {
	t.delays.mu.Lock()
	defer t.delays.mu.Unlock()
	now := time.Now()
	byCause := map[Cause]Delayed{}
	for d := range t.delays.open {
		total := d.total(now)
		if d.cause == ForOtherSide || total < least {
			continue
		}
		sum := byCause[d.cause]
		sum.Requests++
		if total > sum.Longest {
			sum.Longest = total
			sum.Route = d.route
		}
		byCause[d.cause] = sum
	}
	return byCause
}
