package rest

import (
	"context"
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
)

const (
	// routesOfAddressBan is how many different routes have to be refused in a row until all requests stop.
	routesOfAddressBan = 3
	// routeProbeEvery is the time between two probes of a banned route.
	routeProbeEvery = time.Minute
	// addressProbeEvery is the time between two probes while all requests are stopped.
	addressProbeEvery = 5 * time.Second
	// banCheckEvery is how often a waiting request looks whether another request's probe has ended the ban.
	banCheckEvery = 250 * time.Millisecond
)

// AllRoutes stands for the route of a ban that stops all requests.
const AllRoutes = "all routes"

// bans holds what Cloudflare, which stands in front of Discord's API, has refused with a 429 of its own. Such a 429
// doesn't say whether it is about one route or about the whole address. So it stops only its own route, until other
// routes are refused too. Now and then one stopped request is sent as a probe, and any other answer to it ends the ban.
//
// Cloudflare bans by address, and nodes may have different ones. So each node keeps its own bans, in memory only.
type bans struct {
	mu      sync.Mutex // guards all below
	routes  map[bannedRoute]*ban
	address ban
	inARow  map[string]bool // the Route.Key of each route that was banned since the last other answer
}

// bannedRoute is one kind of request to one channel, guild or webhook. The libraries wait by the same unit.
type bannedRoute struct{ key, major string }

// ban is in force before until. Its next probe may be sent from probeAt on.
type ban struct{ until, probeAt time.Time }

// of returns the ban that is in force for a route, or nil, and the time between its probes. A route's own ban comes
// first, so that a route which is known to be refused doesn't use up the probes of the others. The caller holds the
// lock.
func (b *bans) of(r Route, now time.Time) (*ban, time.Duration) {
	if own := b.routes[bannedRoute{r.Key, r.Major}]; own != nil && now.Before(own.until) {
		return own, routeProbeEvery
	}
	if now.Before(b.address.until) {
		return &b.address, addressProbeEvery
	}
	return nil, 0
}

// wait returns how long a request is expected to be stopped, and 0 if it may be sent.
func (b *bans) wait(r Route, now time.Time) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	found, _ := b.of(r, now)
	if found == nil || !now.Before(found.probeAt) {
		return 0
	}
	if found == &b.address { // no answer has named a time for this route, and the next probe may end the ban
		return min(found.probeAt.Sub(now), found.until.Sub(now))
	}
	return found.until.Sub(now)
}

// admit reports whether a request may be sent now. Under a ban, that makes the request the probe.
func (b *bans) admit(r Route, now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	found, every := b.of(r, now)
	if found == nil {
		return true
	}
	if now.Before(found.probeAt) {
		return false
	}
	found.probeAt = now.Add(every)
	return true
}

// note records the answer to a request.
func (b *bans) note(r Route, a Answer, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if a.Status == http.StatusTooManyRequests && a.Scope == ScopeEdge {
		b.refused(r, now.Add(a.RetryAfter), now)
		return
	}
	if now.Before(b.address.until) { // the routes were probably refused only because of the address
		clear(b.routes)
	}
	b.address = ban{}
	clear(b.inARow)
	delete(b.routes, bannedRoute{r.Key, r.Major})
}

// refused begins a ban, or renews the one that is in force. The caller holds the lock.
func (b *bans) refused(r Route, until, now time.Time) {
	if found, _ := b.of(r, now); found != nil {
		found.until = until
		return
	}
	maps.DeleteFunc(b.routes, func(_ bannedRoute, old *ban) bool { return !now.Before(old.until) })
	if len(b.routes) == 0 || len(b.routes) >= maxRoutes {
		b.routes = map[bannedRoute]*ban{}
	}
	b.routes[bannedRoute{r.Key, r.Major}] = &ban{until: until, probeAt: now.Add(routeProbeEvery)}
	if b.inARow == nil {
		b.inARow = map[string]bool{}
	}
	b.inARow[r.Key] = true
	if len(b.inARow) >= routesOfAddressBan {
		// The first probe is due at once, so that a few banned routes of a quiet bot delay no other request.
		b.address = ban{until: until, probeAt: now}
		clear(b.inARow)
	}
}

// Bans returns when the bans that are in force will end at the latest, by Route.Key. If all requests are stopped, it
// has only AllRoutes.
func (t *RoundTripper) Bans() map[string]time.Time {
	b := &t.bans
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	if now.Before(b.address.until) {
		return map[string]time.Time{AllRoutes: b.address.until}
	}
	ends := map[string]time.Time{}
	for route, own := range b.routes {
		if now.Before(own.until) && own.until.After(ends[route.key]) {
			ends[route.key] = own.until
		}
	}
	return ends
}

// acquireUnbanned waits until neither a ban nor the limiter stops the request.
func (c *call) acquireUnbanned(ctx context.Context, r Request) (Permit, error) {
	for {
		if err := c.awaitBan(ctx); err != nil {
			return nil, err
		}
		permit, err := c.t.limiter.Acquire(ctx, r)
		if err != nil || c.t.bans.admit(c.route, time.Now()) {
			return permit, err
		}
		permit.Done(Answer{Fate: Unsent}) // a ban has begun meanwhile, or another request has become the probe
	}
}

// awaitBan waits until no ban stops the request, or a probe is due. It fails at once if the wait would outlast ctx, or
// if the caller has a rule of its own for bans: discord.py raises an error, and doesn't wait.
func (c *call) awaitBan(ctx context.Context) error {
	defer c.delay.waitFor(ForBan)()
	for {
		wait := c.t.bans.wait(c.route, time.Now())
		switch {
		case wait == 0:
			return nil
		case c.t.closed.Load():
			return ErrClosed
		case c.callerRetries || !timeFor(ctx, wait):
			return &RateLimitError{RetryAfter: wait, Route: c.route.Template, Scope: ScopeEdge}
		}
		if err := pause.For(ctx, min(wait, banCheckEvery)); err != nil {
			return err
		}
	}
}
