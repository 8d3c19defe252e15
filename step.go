package botnode

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/author/inherited"
	"github.com/botnode/botnode/internal/author/stored"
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
