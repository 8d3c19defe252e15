package botnode

import (
	"fmt"
	"reflect"
	"time"

	"github.com/botnode/botnode/internal/author/stored"
)

// TimerHandle sets and cancels the timers of one function, which takes a T. [NewTimer] returns it.
type TimerHandle[T any] struct{ function string }

// TimerScope is where a timer is set or canceled, and decides when that takes effect. With a handler's [*Context] or
// [*Interaction], the change takes effect when the handler's writes commit. With a [*Store], it has taken effect when
// the call returns.
type TimerScope interface {
	At(function string, t time.Time, value any, opts ...TimerOption) error
	After(function string, d time.Duration, value any, opts ...TimerOption) error
	cancelTimer(function, key string) (bool, error)
}

// NewTimer registers a function that runs later, and returns the handle that sets its timers. The function runs like an
// event handler, on any live node: it is retried if it fails, and its writes to the store commit when it returns nil.
// Its Context has the [Origin] of the handler that set the timer, so Reply answers in that handler's channel.
//
// Each timer is stored with the function's name, and with its value as JSON. A later version of the program may add
// fields to T, or remove some. If a field seems to have been renamed, or has another type, the function isn't called
// with a zero field. Instead the timer becomes a dead letter, and the status warns of that as soon as the new version
// starts (timers_unreadable).
//
// For a function that sets its own timer again, declare the handle first:
//
//	var nag botnode.TimerHandle[string]
//	nag = botnode.NewTimer(bot, "nag", func(c *botnode.Context, text string) error {
//		return nag.After(c, time.Hour, text)
//	})
func NewTimer[T any](b *Bot, name string, f func(*Context, T) error, opts ...Option) TimerHandle[T] {
	if err := stored.CheckType(reflect.TypeFor[T]()); err != nil {
		panic(fmt.Errorf("botnode: timer function %q: %w", name, err))
	}
	OnTimer(b, name, f, opts...)
	return TimerHandle[T]{name}
}

// After schedules the function to run with value after d. With d = 0 it runs right after the commit. The timer fires
// once, and its function is retried like any handler.
func (h TimerHandle[T]) After(s TimerScope, d time.Duration, value T, opts ...TimerOption) error {
	return s.After(h.function, d, value, opts...)
}

// At is After for a point in time. A time in the past means now.
func (h TimerHandle[T]) At(s TimerScope, t time.Time, value T, opts ...TimerOption) error {
	return s.At(h.function, t, value, opts...)
}

// Cancel cancels the timer that was set with this [TimerKey]. If it returns true, the timer's function won't run, or,
// if it is running, its writes to the store are discarded. False means that the timer has run or never existed.
func (h TimerHandle[T]) Cancel(s TimerScope, key string) (bool, error) {
	return s.cancelTimer(h.function, key)
}

// Pending returns the timers that haven't fired and whose keys begin with a prefix, in the order of the keys, as this
// node knows them.
func (h TimerHandle[T]) Pending(s *Store, prefix string) ([]Timer, error) {
	return s.Timers(h.function, prefix)
}
