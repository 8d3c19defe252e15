package botnode

import (
	"errors"
	"fmt"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/errs"
	"github.com/botnode/botnode/internal/pause"
)

// TimerOnce drops duplicates, such as a web hook that is delivered twice. The first call with an id sets the timer. For
// the duration window, further calls with the same function and id do nothing and return nil. That holds on every node,
// and whether the first timer is pending, has run or was canceled. The id isn't the timer's key, which [TimerKey] sets.
//
// With a [Store] the error is [ErrNotYet] until all nodes run a version of botnode that has this option.
func TimerOnce(id string, window time.Duration) TimerOption {
	return func(s *timerSetting) { s.once = &timerOnce{id, window} }
}

type timerOnce struct {
	id     string
	window time.Duration
}

// onceOf returns what TimerOnce says among the options, or nil.
func onceOf(opts []TimerOption) *timerOnce {
	var s timerSetting
	for _, o := range opts {
		o(&s)
	}
	return s.once
}

// oncePrefix begins the keys that record the ids of TimerOnce.
const oncePrefix = "botnode/once/"

// record returns the write that marks the id as seen. That write must commit together with the timer: if it committed
// alone, the timer would be dropped as a duplicate without ever having been set.
func (o *timerOnce) record(function string, now time.Time) (fsm.KVChange, error) {
	key := oncePrefix + function + "/" + o.id
	switch {
	case o.id == "" || o.window < time.Second: // with an empty id, as from a missing header, all would be duplicates
		return fsm.KVChange{}, fmt.Errorf("botnode: timer %q: TimerOnce needs an id and a window of at least 1s",
			function)
	case len(key) > fsm.MaxKey:
		return fsm.KVChange{}, fmt.Errorf("%w: timer %q: use a shorter id for TimerOnce", ErrTooLarge, function)
	}
	return fsm.KVChange{Key: key, Value: []byte("1"), Expires: now.Add(o.window).UnixMilli()}, nil
}

// setOnce sets a timer with the handler's writes, unless its id has been seen.
func (c *Context) setOnce(timer fsm.KVChange, function string, once *timerOnce) error {
	seen, err := once.record(function, c.Now())
	if err != nil {
		return err
	}
	if _, err := c.kv.Get(seen.Key); !errors.Is(err, ErrNotFound) {
		return err
	}
	if err := c.kv.txn.Change(timer); err != nil {
		return err
	}
	return c.kv.txn.Change(seen)
}

// setOnce sets a timer, unless its id has been seen.
func (s *Store) setOnce(timer fsm.KVChange, function string, once *timerOnce) error {
	seen, err := once.record(function, s.bot.Now())
	if err != nil {
		return err
	}
	if s.bot.rt.Load().rules() < fsm.RulesWriteAlso {
		return ErrNotYet
	}
	for {
		var item fsm.KVItem
		if err := s.read(func(b *fsm.Bot) { item, _ = b.KVGet(seen.Key) }); err != nil || s.live(item) {
			return err
		}
		if err := s.write(seen, &item.Version, timer); !errors.Is(err, errs.ErrConflict) {
			return err
		}
		if err := pause.For(s.ctx, time.Millisecond); err != nil { // the conflicting write isn't applied here yet
			return err
		}
	}
}
