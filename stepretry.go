package botnode

import (
	"errors"
	"fmt"
	"time"

	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/shard"
)

// minRetryAfter keeps a missing Retry-After header from flooding the service.
const minRetryAfter = 100 * time.Millisecond

// RetryAfter marks an error of the function of a [Step] or [Stream]: the step waits for d, and calls the function
// again with the same key. Use it if the service is still working on that key, or asks for a pause.
//
// Such a retry uses up none of the handler's attempts. The step keeps retrying for as long as the handler has time: see
// [Timeout]. Under [AtMostOnce], and outside of a step, the mark has no effect. RetryAfter of a nil error is nil.
func RetryAfter(err error, d time.Duration) error {
	if err == nil {
		return nil
	}
	return &retryError{err, max(d, minRetryAfter)}
}

type retryError struct {
	error
	after time.Duration
}

func (e *retryError) Unwrap() error { return e.error }

// run calls try, and repeats it for as long as call returns an error of RetryAfter. Each try passes beginCall, so a
// node that is stopping doesn't have to wait for the service.
func (s *step) run(o stepOptions, call func() ([]byte, error)) ([]byte, error) {
	begun := time.Now()
	defer func() { s.c.steps.took.Add(int64(time.Since(begun))) }()
	for {
		raw, err := s.try(o, call)
		var again *retryError
		if o.atMostOnce || !errors.As(err, &again) || errors.Is(err, shard.ErrFinal) {
			return raw, err
		}
		if !s.c.namesBySteps() {
			return raw, err // each further call would show the function's messages again
		}
		if ended := pause.For(s.c, again.after); ended != nil {
			return nil, fmt.Errorf("botnode: step %q: %w while it waited to try again after: %w", s.name, ended, err)
		}
	}
}
