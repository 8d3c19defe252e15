package story

import (
	"slices"
	"sync"
	"time"
)

// MaxRequests is how many requests of a run are kept. If a run makes more, its first and its last requests are kept,
// half of MaxRequests each.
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
		if l.list[MaxRequests/2].waits == "" { // an unfinished request will be observed again
			l.omitted++
		}
		l.list = slices.Delete(l.list, MaxRequests/2, MaxRequests/2+1)
	}
	l.list = append(l.list, observed{r, waits})
}

// CopyTo sets a run's Requests and Omitted. It returns what the unfinished requests are waiting for, and prefers
// ForLimit if they wait for different things. An unfinished request has neither a Status nor an Err, and has its
// durations so far.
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

// RefusedByNode reports whether the node itself has refused a worker's request. Status and Code are then those of the
// node's response, and Err is the cause.
func (q *Request) RefusedByNode() bool { return q.Status != 0 && q.Err != "" }
