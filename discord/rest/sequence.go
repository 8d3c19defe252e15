package rest

import (
	"context"
	"sync"
)

// Sequence numbers the requests of one run of a handler. A request's number is part of its name, under which a later
// run finds the remembered answer.
//
// Each call of a step's function (see Step) has a Sequence of its own, because a later run skips a step whose result is
// stored. If the step's requests were numbered together with the handler's, then in that later run the requests after
// the step would get the numbers of the skipped requests, and so the answers to those.
type Sequence struct {
	// Step is the step's name; "" for the handler's own requests.
	Step string

	mu       sync.Mutex        // guards all below
	ordinals map[string]uint64 // calls so far, by method and path
	unused   map[retry]string  // the names of calls that have failed, for their retries
}

// WithSequence returns a context whose requests are numbered in s, and not in their attempt's own sequence.
func WithSequence(ctx context.Context, s *Sequence) context.Context {
	return context.WithValue(ctx, sequenceKey, s)
}

// sequence returns the Sequence that numbers the call. An interaction's first answer is always numbered with the
// handler's own requests, since there is only one, whichever step gives it.
func (c *call) sequence() *Sequence {
	if s, ok := c.original.Context().Value(sequenceKey).(*Sequence); ok && !c.route.Callback() {
		return s
	}
	return &c.attempt.requests
}

// retry is what two calls have in common if the second repeats the first.
type retry struct {
	method, route string
	body          uint64
}

// next returns the name of the next call to a route, which is a message's nonce. body is a result of bodyHash.
func (s *Sequence) next(p NonceParts, body uint64) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	same := retry{p.Method, p.Route, body}
	if name, ok := s.unused[same]; ok {
		delete(s.unused, same)
		return name
	}
	if s.ordinals == nil {
		s.ordinals = make(map[string]uint64)
	}
	p.Ordinal = s.ordinals[p.Method+" "+p.Route]
	s.ordinals[p.Method+" "+p.Route]++
	if s.Step != "" {
		p.Route += " " + s.Step // no path has a space
	}
	return Nonce(p)
}

// failed keeps the name of a call that has failed, so that the handler's own retry gets the same name. Suppose that the
// retry got the next number instead, and succeeded. A later run would look for the answer under the name of the first
// try, wouldn't find it, and would send the request again.
func (s *Sequence) failed(method, route string, body uint64, name string) {
	if body == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unused == nil {
		s.unused = make(map[retry]string)
	}
	s.unused[retry{method, route, body}] = name
}
