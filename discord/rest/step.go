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
	// StatusStep marks a step's result. Package fsm has the same value as fsm.StatusStep, for erasing data.
	StatusStep = 1
	// statusClaim marks the claim of a step with AtMostOnce. Package fsm has this value too.
	statusClaim = 2
)

// MaxStepResult bounds the bytes of a step's result.
const MaxStepResult = maxRemembered

// Errors of steps.
var (
	// ErrInterrupted means that an earlier run has begun a step with AtMostOnce, and has stored no result.
	ErrInterrupted = errors.New("the call has left no result, and isn't repeated")
	// ErrResult means that the call has succeeded, but its result can't be stored.
	ErrResult      = errors.New("can't store the result")
	ErrLargeResult = fmt.Errorf("%w: it is over %d KiB; keep it elsewhere, and return its key",
		ErrResult, MaxStepResult>>10)
	errNotKept = errors.New("the cluster didn't keep the step: its event is over")
)

// Step is a handler's call to another service than Discord. Its result is remembered like an answer of Discord, so that
// a later run of the handler for the same event gets the result without making the call again.
type Step struct {
	Event uint64 // the event's position in the journal
	Name  string // what the result is remembered under: a result of Nonce
	Title string // names the step in the log
	// AtMostOnce stores a claim before the call: a record which says that a run is about to make the call. A run that
	// finds another run's claim, and no result, gets ErrInterrupted.
	AtMostOnce bool
	// Gate, if set, is called before the call, and its error prevents the call.
	Gate func() error
	Call func() ([]byte, error)
	// Note, if set, is called after a call that has succeeded. What it returns is stored together with the result.
	Note func() []byte
	// OnSkip, if set, is called when the call is skipped because its result is stored. It gets the stored note, or nil.
	OnSkip func(note []byte)
}

func (s *Step) noteName() string { return Nonce(NonceParts{Route: "note", Key: s.Name}) }

// HasStep reports whether a step has its result.
func (t *RoundTripper) HasStep(name string) bool {
	_, ok := t.opts.Memory.Recall(name)
	return ok
}

// Step returns the step's stored result, after making the call if there is none. The result must not be changed.
func (t *RoundTripper) Step(ctx context.Context, s Step) ([]byte, error) {
	release, err := t.enter(ctx, &t.steps, s.Name, "step "+s.Title, s.Event)
	if err != nil {
		return nil, err
	}
	r := stepRun{Step: s, t: t}
	defer func() { go r.end(release) }() // Close ends that goroutine
	if result, ok := r.recall(); ok {
		return result, nil
	}
	if err := r.begin(ctx); err != nil {
		if result, ok := r.recall(); ok { // a node that had fallen silent may have stored it meanwhile
			return result, nil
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
	records := []Remembered{{Name: s.Name, Status: StatusStep, Body: result}}
	if s.Note != nil {
		if note := s.Note(); note != nil {
			records = append(records, Remembered{Name: s.noteName(), Status: StatusStep, Body: note})
		}
	}
	return r.store(ctx, records...)
}

// stepRun is the state of one call of RoundTripper.Step.
type stepRun struct {
	Step
	t      *RoundTripper
	stored <-chan struct{} // closed when the last call of store has committed; nil before the first
	claim  Remembered      // zero until it is proposed
	called bool            // Call has been called
}

// recall returns the result of an earlier call.
func (r *stepRun) recall() (result []byte, ok bool) {
	stored, ok := r.t.opts.Memory.Recall(r.Name)
	if ok && r.OnSkip != nil {
		note, _ := r.t.opts.Memory.Recall(r.noteName())
		r.OnSkip(note.Body)
	}
	return stored.Body, ok
}

// begin returns nil if the call may be made. For a step with AtMostOnce, it first has to store a claim.
func (r *stepRun) begin(ctx context.Context) error {
	if r.Gate != nil {
		if err := r.Gate(); err != nil {
			return err
		}
	}
	if err := ctx.Err(); err != nil || !r.AtMostOnce {
		return err
	}
	// The claim's name is derived from the step's. A withdrawn claim stays stored under its name, so the next name is
	// derived from that one, until a name is found whose claim wasn't withdrawn.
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

// store stores records in one commit, and returns the body that the cluster keeps under the name of records[0]. If a
// node that fell silent has stored a record under that name too, the earlier of the two counts.
func (r *stepRun) store(ctx context.Context, records ...Remembered) ([]byte, error) {
	r.stored = r.t.remember(r.Event, records, "")
	select {
	case <-r.stored:
	case <-ctx.Done():
		awaitStored(r.stored) // wait all the same: the next run may be on another node, and needs the records
		return nil, ctx.Err()
	}
	first, ok := r.t.opts.Memory.Recall(records[0].Name)
	if !ok {
		return nil, errNotKept
	}
	return first.Body, nil
}

// end waits until everything is stored, and withdraws this run's claim if the call was never made. Then it calls
// release, which lets the next run of the step on this node begin.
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
