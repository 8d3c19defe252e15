package botnode

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"runtime/pprof"
	"sync"
	"sync/atomic"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/inherited"
	"github.com/botnode/botnode/internal/author/refusal"
	"github.com/botnode/botnode/internal/author/stored"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/shard"
)

// HandlerContext is a handler's [*Context] or [*Interaction].
type HandlerContext interface {
	context.Context
	base() *Context
	interaction() *Interaction
}

func (c *Context) base() *Context                { return c }
func (*Context) interaction() *Interaction       { return nil }
func (i *Interaction) interaction() *Interaction { return i }

// ErrInterrupted is the error of a step with [AtMostOnce] whose call may or may not have happened. A handler that
// returns it isn't retried.
var ErrInterrupted = rest.ErrInterrupted

// StepOption is a setting of [Step] or [Stream].
type StepOption func(*stepOptions)

type stepOptions struct {
	atMostOnce bool
	channel    snowflake.ID
}

func collectStepOptions(opts []StepOption) (o stepOptions) {
	for _, set := range opts {
		set(&o)
	}
	return o
}

// AtMostOnce keeps a step's function from ever being called a second time. If the first call has left no result,
// because of a crash, a panic or an error, the step returns [ErrInterrupted]. The option costs one more commit. The
// call can be repeated only if a backup from before the call is restored.
func AtMostOnce() StepOption { return func(o *stepOptions) { o.atMostOnce = true } }

// Step calls f, and keeps its result until the event is done. If the handler runs again, after a conflict, an error, a
// move or a crash, Step returns the kept result, and f isn't called. Use it for calls that are slow or cost money.
//
// An error isn't kept, and a crash during f loses the result. In both cases f is called again, with the same key. Send
// that key to the service as an idempotency key, or see [AtMostOnce]. To wait for a service that is still busy with the
// key, see [RetryAfter].
//
// Each step of a handler needs a name of its own, so put a number into the names of steps in a loop. Steps may run in
// goroutines. The result is stored as JSON, of at most 256 KiB.
//
// f must not use the handler's store, timers or announcements, because a later run skips f, and those writes would be
// lost. f may send messages and answer the interaction. Its requests to Discord, including those of goroutines that it
// starts, are matched only with earlier requests of the same step. botnode can't tell that a request belongs to the
// step if it comes from a function of time.AfterFunc, from a goroutine that started before the step, or from code that
// sets profiler labels. Give such requests a [Context.RequestKey].
func Step[T any](
	c HandlerContext, name string, f func(ctx context.Context, key string) (T, error), opts ...StepOption,
) (T, error) {
	var zero T
	if err := stored.CheckType(reflect.TypeFor[T]()); err != nil {
		return zero, stepError(name, err)
	}
	o := collectStepOptions(opts)
	if o.channel != 0 {
		return zero, stepError(name, errors.New("a Step shows nothing in a channel: use Stream, or leave out StreamIn"))
	}
	s, err := c.base().beginStep(name)
	if err != nil {
		return zero, err
	}
	defer s.end()
	raw, err := s.run(o, func() ([]byte, error) {
		defer s.repeatReplies()()
		var result T
		err := s.call(func(ctx context.Context) (err error) {
			result, err = f(ctx, s.key)
			return err
		})
		if err != nil {
			return nil, err
		}
		raw, err := json.Marshal(result)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", rest.ErrResult, err)
		}
		return raw, nil
	})
	if err != nil {
		return zero, err
	}
	result, err := stored.Decode[T](raw) // also in the first run, so that all runs see the same value
	if err != nil {
		return zero, stepError(name, err)
	}
	return result, nil
}

// stepError marks a step's error as final. Another attempt would fail in the same way, perhaps after paying for the
// call again.
func stepError(name string, err error) error {
	return Final(fmt.Errorf("botnode: step %q: %w", name, err))
}

// runSteps is what a run knows of its steps.
type runSteps struct {
	gate    shard.StepGate
	current inherited.Value[stepCall] // the call that a goroutine is in
	took    atomic.Int64              // the total time spent in steps, in nanoseconds

	mu     sync.Mutex // guards what follows
	byName map[string]*step
	calls  int // steps that have passed beginCall, and haven't returned
}

// step is a Step or a Stream in one run. The handler may try it again if it has failed.
type step struct {
	c         *Context
	name, key string
	outer     *step // the step whose function has begun this one, or nil
	running   bool  // runSteps.mu guards it
	succeeded bool

	replied     atomic.Bool // the step's function has answered the interaction
	failedReply failedReply
}

// stepKey returns a key that is the same in each attempt. part is "" for the step's result, and else names one of
// botnode's own records about the step.
func (c *Context) stepKey(name, part string) string {
	return rest.Nonce(rest.NonceParts{Handler: c.Key(), Route: name, Key: part})
}

// beginStep returns the step of that name, and marks it as running until the caller calls end.
func (c *Context) beginStep(name string) (*step, error) {
	c.steps.mu.Lock()
	defer c.steps.mu.Unlock()
	s := c.steps.byName[name]
	if s == nil {
		s = &step{c: c, name: name, key: c.stepKey(name, "")}
		if call := c.steps.current.Get(); call != nil {
			s.outer = call.step
		}
	}
	if s.running || s.succeeded {
		return nil, stepError(name, errors.New("the handler has used this name already: give each step its own"))
	}
	if c.steps.byName == nil {
		c.steps.byName = make(map[string]*step)
	}
	c.steps.byName[name] = s
	s.running = true
	return s, nil
}

func (s *step) end() {
	s.c.steps.mu.Lock()
	defer s.c.steps.mu.Unlock()
	s.running = false
}

// try returns the step's stored result. If there is none, it calls call, and stores the result.
func (s *step) try(o stepOptions, call func() ([]byte, error)) ([]byte, error) {
	c := s.c
	steps, err := c.rt.node.Load().Steps(c.rt.name)
	if err != nil {
		return nil, stepError(s.name, err)
	}
	endCall := func() {}
	defer func() { endCall() }()
	raw, err := steps.Step(c, rest.Step{
		Event: c.entry.Pos, Name: s.key, Title: s.name, AtMostOnce: o.atMostOnce,
		Note: s.replyRecord, OnSkip: s.adoptReply,
		Gate: func() (err error) {
			endCall, err = c.beginCall()
			return err
		},
		Call: func() ([]byte, error) {
			defer c.kv.txn.AllowRequests()()
			raw, err := call()
			if o.atMostOnce && err != nil && asUserError(err) == nil {
				err = fmt.Errorf("%w: %w", ErrInterrupted, err) // the same error that later runs get
			}
			return raw, err
		},
	})
	s.succeeded = err == nil
	if errors.Is(err, rest.ErrInterrupted) {
		// If the handler's time is up, findReply can't ask Discord. The handler must still get ErrInterrupted.
		if failure := s.findReply(steps); failure != nil && c.Err() == nil {
			return nil, failure
		}
	}
	if errors.Is(err, rest.ErrInterrupted) || errors.Is(err, rest.ErrResult) {
		err = stepError(s.name, err)
	}
	return raw, err
}

// beginCall is called before a step's function. It refuses the call if what the handler has read is already stale, or
// if this node may be unable to finish the call. While another step's call is running, it refuses nothing: a refusal
// would end the run, and that other call with it.
func (c *Context) beginCall() (end func(), err error) {
	s := &c.steps
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.calls == 0 {
		err = c.kv.txn.BeforeRequest()
		if err == nil && s.gate != nil {
			err = s.gate.BeforeStep()
		}
	}
	if err != nil {
		return func() {}, err
	}
	s.calls++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.calls--
	}, nil
}

// slowRun is how long a handler works outside of steps and requests before its rerun is worth a warning.
const slowRun = time.Second

// warnOfSlowRerun is called when a run is discarded because a key has changed.
func (c *Context) warnOfSlowRerun(key string, took time.Duration) {
	if took-time.Duration(c.steps.took.Load())-c.api.Waited() < slowRun {
		return
	}
	log := c.Logger()
	c.rt.warnings.Add("rerun of "+c.handler+" "+c.command, func(times int) {
		log.Warn("a slow handler runs again, because a key that it read has changed",
			"code", "slow_rerun", "key", key, "took", took, "times", times,
			"hint", "put the slow call into botnode.Step. If it depends on the key, add the option botnode.InOrder too")
	})
}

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

// replySnapshot is a copy of a run's replyState at one moment. It is stored with the result of a step that has answered
// the interaction. A later run that skips the step restores the snapshot. Otherwise that run would take the handler's
// next message for the first answer.
type replySnapshot struct {
	Answer         dgo.InteractionResponseType `json:"answer,omitempty"`
	AnsweredBefore bool                        `json:"answered_before,omitempty"`
	Extended       bool                        `json:"extended,omitempty"`
	Private        bool                        `json:"private,omitempty"`
	Preempted      bool                        `json:"preempted,omitempty"`
	Updates        bool                        `json:"updates,omitempty"`
	Edited         bool                        `json:"edited,omitempty"`
	Displaced      bool                        `json:"displaced,omitempty"`
	Substitute     uint64                      `json:"substitute,omitempty"`
	Firsts         int64                       `json:"firsts,omitempty"`
}

func (c *Context) snapshotReply() replySnapshot {
	r := &c.reply
	return replySnapshot{
		Answer: c.api.Answer(), AnsweredBefore: c.api.AnsweredBefore(), Extended: r.extended.Load(),
		Private: r.private.Load(), Preempted: r.preempted.Load(), Updates: r.updates.Load(), Edited: r.edited.Load(),
		Displaced: r.displaced.Load(), Substitute: r.substitute.Load(), Firsts: r.firsts.Load(),
	}
}

func (c *Context) restoreReply(s replySnapshot) {
	c.api.SetAnswer(s.Answer, s.AnsweredBefore)
	c.reply.private.Store(s.Private)
	c.reply.preempted.Store(s.Preempted)
	c.reply.updates.Store(s.Updates)
	c.reply.edited.Store(s.Edited)
	c.reply.displaced.Store(s.Displaced)
	c.reply.substitute.Store(s.Substitute)
	c.reply.firsts.Store(s.Firsts)
	if s.Extended {
		c.api.OnDeferred()
	}
}

// progress returns a number that grows as an interaction goes from no answer to a deferral, and then with each message.
func (s replySnapshot) progress() int64 {
	switch {
	case s.Answer == 0:
		return 0
	case s.Answer == dgo.InteractionResponseTypeDeferredCreateMessage && !s.Edited:
		return 1
	}
	return 2 + s.Firsts
}

// catchUpReply restores the snapshot of a step's answers, unless the run has already got further. That can happen
// because steps in goroutines end in any order.
func (c *Context) catchUpReply(s replySnapshot) {
	c.steps.mu.Lock()
	defer c.steps.mu.Unlock()
	if s.Answer != 0 && s.progress() >= c.snapshotReply().progress() {
		c.restoreReply(s)
		c.noteReply()
	}
}

// noteReply records that the calling goroutine has answered the interaction, for the steps that it is in.
func (c *Context) noteReply() {
	if call := c.steps.current.Get(); call != nil {
		for s := call.step; s != nil; s = s.outer {
			s.replied.Store(true)
		}
	}
}

// replyRecord returns what is stored with the step's result; nil if its function hasn't answered.
func (s *step) replyRecord() []byte {
	if !s.replied.Load() {
		return nil
	}
	raw, _ := json.Marshal(s.c.snapshotReply()) // only numbers and booleans
	return raw
}

// adoptReply continues the run from the answers in a record that replyRecord has returned.
func (s *step) adoptReply(record []byte) {
	var stored replySnapshot
	if json.Unmarshal(record, &stored) == nil && stored.Answer != 0 {
		s.c.cancelDeferral()
		s.c.catchUpReply(stored)
	}
}

// failedReply holds the run's replyState before and after a step that answered the interaction and then failed.
type failedReply struct{ before, after replySnapshot }

// repeatReplies is called before a step's function. If the step has answered and failed earlier in this run, the
// replyState is set back to before that call. The function then repeats its answers as a later run would, and they
// aren't shown twice. The caller calls end when the function has returned.
func (s *step) repeatReplies() (end func()) {
	c := s.c
	earlier := s.failedReply
	unchangedSinceFailure := earlier.after.Answer != 0 && earlier.after == c.snapshotReply()
	if unchangedSinceFailure { // otherwise the handler has sent further answers that build on the step's
		c.restoreReply(earlier.before)
	}
	before := c.snapshotReply()
	return func() {
		if c.snapshotReply().progress() < earlier.after.progress() { // this call got less far than the failed one
			c.catchUpReply(earlier.after)
		}
		if s.replied.Load() {
			s.failedReply = failedReply{before, c.snapshotReply()}
		}
	}
}

// findReply asks Discord whether an interrupted step has answered the interaction. Such a step isn't called again, and
// has stored nothing. The finding is stored, because a later run couldn't tell the step's answer from the handler's
// next answer.
func (s *step) findReply(steps *rest.RoundTripper) error {
	c := s.c
	if c.handler != InteractionsHandler {
		return nil
	}
	find := func() ([]byte, error) {
		if s.replied.Load() {
			return s.replyRecord(), nil
		}
		if !c.api.Answered() || c.loading() {
			return c.shownReply()
		}
		return s.replyRecord(), nil
	}
	key := c.stepKey(s.name, "found reply")
	record, err := steps.Step(c, rest.Step{Event: c.entry.Pos, Name: key, Title: s.name, Call: find})
	s.adoptReply(record)
	return err
}

// shownReply returns a replyRecord if the interaction's first answer is a message by now.
func (c *Context) shownReply() ([]byte, error) {
	client, err := c.REST()
	if err != nil {
		return nil, err
	}
	a := c.toUser(dgo.MessageCreate{})
	first, err := a.original(client)
	if err != nil && !isUnanswered(err) && refusal.Of(err) == refusal.Temporary {
		return nil, err
	}
	if first == nil || first.ID == a.Source || isLoading(first) || isStub(first) {
		return nil, nil
	}
	shown := c.snapshotReply()
	shown.Answer = dgo.InteractionResponseTypeCreateMessage
	shown.Firsts++
	return json.Marshal(shown)
}
