package rest

import (
	"maps"
	"net/http"
	"sync"
	"time"
)

// failureLastsFor is how long a route counts as failing after its last failure, if no request follows. The time that
// the failed try has taken is added, since the next try may take as long.
const failureLastsFor = 20 * time.Second

// Failing describes a route on which all recent tries have failed.
type Failing struct {
	// Status is Discord's last answer, or 0 if there was none.
	Status      int
	Tries       int
	First, Last time.Time
	expires     time.Time
}

// failures has the failed tries of each route since its last success, by Route.Key. They are only reported, and stop no
// request. After a success, an entry has only the time of that success, in Last.
type failures struct {
	mu      sync.Mutex
	byRoute map[string]Failing
}

// note records the result of a try that has just ended. status is 0 if Discord hasn't answered.
func (fs *failures) note(route string, status int, sent time.Time) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if fs.byRoute == nil || len(fs.byRoute) >= maxRoutes {
		fs.byRoute = map[string]Failing{}
	}
	now := time.Now()
	hasFailed := status == 0 || status == http.StatusTooManyRequests || status >= http.StatusInternalServerError
	if !hasFailed {
		fs.byRoute[route] = Failing{Last: now}
		return
	}
	f := fs.byRoute[route]
	if now.After(f.expires) {
		f.Tries = 0
		f.First = sent
		if f.Last.After(sent) { // another try has succeeded meanwhile
			f.First = f.Last
		}
	}
	f.Status = status
	f.Tries++
	f.Last = now
	f.expires = now.Add(now.Sub(sent) + failureLastsFor)
	fs.byRoute[route] = f
}

// Failing returns the routes on which Discord has failed or refused all tries for at least the time least.
func (t *RoundTripper) Failing(least time.Duration) map[string]Failing {
	t.failures.mu.Lock()
	defer t.failures.mu.Unlock()
	routes := maps.Clone(t.failures.byRoute)
	maps.DeleteFunc(routes, func(_ string, f Failing) bool {
		return f.Last.Sub(f.First) < least || time.Now().After(f.expires)
	})
	return routes
}
