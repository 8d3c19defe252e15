package story

import (
	"slices"
	"sync"
	"time"
)

// MaxRequests bounds the requests of a run. Of more, the first half and the last half are kept.
const MaxRequests = 20

// Requests collects the requests of a run, as a rest.Observer. The zero value is empty. It is safe for concurrent use.
type Requests struct {
	mu      sync.Mutex // guards what follows
	list    []observed
	omitted int
}

type observed struct {
	Request
	waits Wait // empty once it has ended
}

// Observe adds a request, or updates the one with the same Began.
func (l *Requests) Observe(r Request, waits Wait) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.IndexFunc(l.list, func(o observed) bool { return o.Began.Equal(r.Began) }); i >= 0 {
		l.list[i] = observed{r, waits}
		return
	}
	if len(l.list) == MaxRequests {
		if l.list[MaxRequests/2].waits == "" { // one that hasn't ended comes again
			l.omitted++
		}
		l.list = slices.Delete(l.list, MaxRequests/2, MaxRequests/2+1)
	}
	l.list = append(l.list, observed{r, waits})
}

// CopyTo sets a run's Requests and Omitted. It returns what the requests that haven't ended wait for, a limit first.
// Those have neither a Status nor an Err, and their durations so far.
func (l *Requests) CopyTo(run *Run) (waits Wait) {
	l.mu.Lock()
	defer l.mu.Unlock()
	run.Requests = nil
	run.Omitted = l.omitted
	for _, o := range l.list {
		if o.waits != "" {
			took := time.Since(o.Began)
			if o.waits == ForLimit {
				o.Waited += took - o.Took
			}
			o.Took = took
			if waits != ForLimit {
				waits = o.waits
			}
		}
		run.Requests = append(run.Requests, o.Request)
	}
	return waits
}
