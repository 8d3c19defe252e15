package rest

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
)

// The statuses under which steps are remembered. No HTTP answer has them.
const (
	// StatusStep marks a result. Erasures know it as fsm.StatusStep.
	StatusStep  = 1
	statusClaim = 2
)

// MaxStepResult bounds the bytes of a step's result.
const MaxStepResult = maxRemembered

// Errors of steps.
var (
	ErrInterrupted = errors.New("the call has left no result, and isn't repeated")
	// ErrResult is from a call that has succeeded.
	ErrResult      = errors.New("can't store the result")
	ErrLargeResult = fmt.Errorf("%w: it is over %d KiB; keep it elsewhere, and return its key",
		ErrResult, MaxStepResult>>10)
	errNotKept = errors.New("the cluster didn't keep the step: its event is over")
)

// Step is a call to another service than Discord, whose result is remembered like an answer of Discord.
type Step struct {
	Event uint64 // its position
	Name  string // a result of Nonce
	// AtMostOnce stores a claim before the call. A run that finds another's claim gets ErrInterrupted.
	AtMostOnce bool
	// Gate, if set, may refuse the call.
	Gate func() error
	Call func() ([]byte, error)
}

// HasStep reports whether a step has its result.
func (t *RoundTripper) HasStep(name string) bool {
	_, ok := t.opts.Memory.Recall(name)
	return ok
}

// Step returns the step's stored result, after making the call if there is none. The result must not be changed.
func (t *RoundTripper) Step(ctx context.Context, s Step) ([]byte, error) {
	release, err := t.steps.Enter(ctx, s.Name)
	if err != nil {
		return nil, err
	}
	r := stepRun{Step: s, t: t}
	defer func() { go r.end(release) }() // Close ends it
	if stored, ok := t.opts.Memory.Recall(s.Name); ok {
		return stored.Body, nil
	}
	if err := r.begin(ctx); err != nil {
		if stored, ok := t.opts.Memory.Recall(s.Name); ok { // by a node that had fallen silent
			return stored.Body, nil
		}
		return nil, err
	}
	r.called = true
	result, err := s.Call()
	if err != nil {
		return nil, err
	}
	if len(result) > MaxStepResult {
		return nil, fmt.Errorf("%d KiB of JSON: %w", len(result)>>10, ErrLargeResult)
	}
	return r.store(ctx, Remembered{Name: s.Name, Status: StatusStep, Body: result})
}

// stepRun is one run's try at a step.
type stepRun struct {
	Step
	t      *RoundTripper
	stored <-chan struct{} // of the last store, or nil
	claim  Remembered      // zero until it is proposed
	called bool
}

// begin returns nil if the call may be made.
func (r *stepRun) begin(ctx context.Context) error {
	if r.Gate != nil {
		if err := r.Gate(); err != nil {
			return err
		}
	}
	if err := ctx.Err(); err != nil || !r.AtMostOnce {
		return err
	}
	name := r.Name
	for withdrawn := true; withdrawn; {
		name = Nonce(NonceParts{Key: name})
		earlier, _ := r.t.opts.Memory.Recall(name)
		withdrawn = earlier.Deleted
	}
	r.claim = Remembered{Name: name, Status: statusClaim, Body: []byte(rand.Text())}
	first, err := r.store(ctx, r.claim)
	if err == nil && !bytes.Equal(first, r.claim.Body) {
		return ErrInterrupted
	}
	return err
}

// store returns the body that counts. That is the first one, if a node that fell silent has stored one too.
func (r *stepRun) store(ctx context.Context, answer Remembered) ([]byte, error) {
	r.stored = r.t.remember(r.Event, []Remembered{answer}, "")
	select {
	case <-r.stored:
	case <-ctx.Done():
		awaitStored(r.stored) // the next run may be on another node
		return nil, ctx.Err()
	}
	first, ok := r.t.opts.Memory.Recall(answer.Name)
	if !ok {
		return nil, errNotKept
	}
	return first.Body, nil
}

// end lets this node's next run in once everything is stored, and a claim that no call has followed is withdrawn.
func (r *stepRun) end(release func()) {
	defer release()
	if r.stored == nil {
		return
	}
	<-r.stored
	first, ok := r.t.opts.Memory.Recall(r.claim.Name)
	if ok && !r.called && bytes.Equal(first.Body, r.claim.Body) {
		<-r.t.remember(r.Event, []Remembered{{Name: r.claim.Name, Deleted: true}}, "")
	}
}
