package botnode

import (
	"context"
	"math/rand/v2"
	"runtime/pprof"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
)

// stepCall is one call of a step's function. A later run may skip the step. So the call counts its requests and draws
// its random numbers apart from the handler's, or skipping it would change what the rest of the handler gets.
type stepCall struct {
	step *step
	// apart is false for an event from before an upgrade, whose requests and random numbers stay the handler's.
	apart    bool
	requests rest.Sequence
	rand     *rand.Rand // made by Context.Rand
}

// call calls the step's function. The requests of that function, and of goroutines that it starts, count as the step's.
func (s *step) call(f func(ctx context.Context) error) error {
	c := s.c
	s.reopenInnerSteps()
	call := &stepCall{step: s, apart: c.namesBySteps(), requests: rest.Sequence{Step: s.key}}
	ctx, restore := c.steps.current.Set(c, pprof.Labels("botnode_step", s.name), call)
	defer restore()
	return f(ctx)
}

// reopenInnerSteps is called before each call of a step's function. It frees the names of the steps that an earlier
// call has begun, so that the function can use those names again. Those steps then return their stored results.
func (s *step) reopenInnerSteps() {
	s.c.steps.mu.Lock()
	defer s.c.steps.mu.Unlock()
	for _, other := range s.c.steps.byName {
		if !other.running && other.isInside(s) {
			other.succeeded = false
		}
	}
}

// isInside reports whether s was begun by the function of outer, directly or through other steps.
func (s *step) isInside(outer *step) bool {
	if s.outer == nil {
		return false
	}
	return s.outer == outer || s.outer.isInside(outer)
}

// namesBySteps reports whether the requests inside the event's steps are counted apart from the handler's.
func (c *Context) namesBySteps() (apart bool) {
	c.rt.node.Load().View(func(state *fsm.State) { apart = state.NamesBySteps(c.rt.name, c.entry.Pos) })
	return apart
}

// stepRequests returns the sequence that numbers the requests of the step that the calling goroutine is in. It returns
// nil if the goroutine's requests count as the handler's own.
func (c *Context) stepRequests() *rest.Sequence {
	if call := c.steps.current.Get(); call != nil && call.apart {
		return &call.requests
	}
	return nil
}
