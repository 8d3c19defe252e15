package rest

import (
	"maps"
	"net/http"
	"sync"
	"time"
)

// failureLastsFor is how long a route counts as failing after its last failure, if no request follows.
const failureLastsFor = 20 * time.Second

// Failing describes a route on which all recent tries have failed.
type Failing struct {
	// Status is Discord's last answer, or 0 if there was none.
	Status      int
	Tries       int
	First, Last time.Time
}

// failures has the routes whose last try has failed, by Route.Key. They are only reported, and stop no request.
type failures struct {
	mu      sync.Mutex
	byRoute map[string]Failing
}

// note records the result of a try. status is 0 if Discord hasn't answered.
func (fs *failures) note(route string, status int, now time.Time) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	hasFailed := status == 0 || status == http.StatusTooManyRequests || status >= http.StatusInternalServerError
	if !hasFailed {
		delete(fs.byRoute, route)
		return
	}
	if fs.byRoute == nil || len(fs.byRoute) >= maxRoutes {
		fs.byRoute = map[string]Failing{}
	}
	f := fs.byRoute[route]
	if now.Sub(f.Last) > failureLastsFor {
		f = Failing{First: now}
	}
	f.Status = status
	f.Tries++
	f.Last = now
	fs.byRoute[route] = f
}

// Failing returns the routes on which Discord has failed or refused all tries for at least the time least.
func (t *RoundTripper) Failing(least time.Duration) map[string]Failing {
	t.failures.mu.Lock()
	defer t.failures.mu.Unlock()
	routes := maps.Clone(t.failures.byRoute)
	maps.DeleteFunc(routes, func(_ string, f Failing) bool {
		return f.Last.Sub(f.First) < least || time.Since(f.Last) > failureLastsFor
	})
	return routes
}
