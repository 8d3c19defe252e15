package botnode

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/stored"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/shard"
)

// TimerHandle sets and cancels the timers of one function, which takes a T. [NewTimer] returns it.
type TimerHandle[T any] struct{ function string }

// TimerScope is where a timer is set or canceled, and decides when that takes effect. With a handler's [*Context] or
// [*Interaction], the change takes effect when the handler's writes commit. With a [*Store], it has taken effect when
// the call returns.
type TimerScope interface {
	setTimerAt(function string, t time.Time, value any, opts ...TimerOption) error
	setTimerAfter(function string, d time.Duration, value any, opts ...TimerOption) error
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
	onTimer(b, name, f, opts...)
	return TimerHandle[T]{name}
}

// After schedules the function to run with value after d. With d = 0 it runs right after the commit. The timer fires
// once, and its function is retried like any handler.
func (h TimerHandle[T]) After(s TimerScope, d time.Duration, value T, opts ...TimerOption) error {
	return s.setTimerAfter(h.function, d, value, opts...)
}

// At is After for a point in time. A time in the past means now.
func (h TimerHandle[T]) At(s TimerScope, t time.Time, value T, opts ...TimerOption) error {
	return s.setTimerAt(h.function, t, value, opts...)
}

// Cancel cancels the timer that was set with this [TimerKey]. If it returns true, the timer's function won't run, or,
// if it is running, its writes to the store are discarded. False means that the timer has run or never existed.
func (h TimerHandle[T]) Cancel(s TimerScope, key string) (bool, error) {
	return s.cancelTimer(h.function, key)
}

// Pending returns the timers that haven't fired and whose keys begin with a prefix, in the order of the keys, as this
// node knows them.
func (h TimerHandle[T]) Pending(s *Store, prefix string) ([]Timer, error) {
	return s.timers(h.function, prefix)
}

// onTimer is [NewTimer] without the handle: its timers are set by the function's name.
func onTimer[T any](b *Bot, name string, f func(*Context, T) error, opts ...Option) {
	if strings.Contains(name, "/") {
		panic(fmt.Errorf("botnode: timer function name %q must not contain a slash", name))
	}
	if f == nil {
		panic(fmt.Errorf("botnode: timer function %q is nil", name))
	}
	b.register(name, fsm.EventTimer, func(c *Context) error {
		v, err := valueOf[T](b, jsonscan.Get(c.entry.Raw, "value"))
		if err != nil {
			return fmt.Errorf("timer %q: %w", name, err)
		}
		return f(c, v)
	}, opts)
	if !strings.HasPrefix(name, "botnode.") { // botnode's own functions can read the values of every version
		b.handlers[name].reads = func(value []byte) error {
			_, err := decodeStored[T](b, value)
			return err
		}
	}
}

// valueOf decodes the stored argument of a function.
func valueOf[T any](b *Bot, raw []byte) (v T, err error) {
	if v, err = decodeStored[T](b, raw); err != nil {
		return v, fmt.Errorf("%w: %w", shard.ErrUnreadable, err)
	}
	return v, nil
}

// TimerOption is a setting of one timer.
type TimerOption func(*timerSetting)

type timerSetting struct {
	key    string
	origin Origin
	urgent bool       // a person waits for the timer's function
	once   *timerOnce // nil without TimerOnce
}

// TimerKey names a timer. A new timer with the same function and key replaces the pending one. If the earlier timer has
// already run, the new timer runs as well: to drop duplicates, use [TimerOnce].
func TimerKey(key string) TimerOption { return func(s *timerSetting) { s.key = key } }

// inChannel gives a timer another channel than the event's.
func inChannel(id snowflake.ID) TimerOption {
	return func(s *timerSetting) { s.origin.Channel = cmp.Or(id, s.origin.Channel) }
}

// forUser gives a timer another user than the event's.
func forUser(id snowflake.ID) TimerOption {
	return func(s *timerSetting) { s.origin.User = cmp.Or(id, s.origin.User) }
}

// ErrNotYet is returned for a feature that is unavailable until all nodes run a newer version of botnode. No feature
// of this version returns it.
var ErrNotYet = errors.New("botnode: this feature needs a newer botnode version on all nodes: finish the upgrade")

// setTimerAfter sets a timer of the named function when the handler's writes commit, or not at all.
func (c *Context) setTimerAfter(function string, d time.Duration, value any, opts ...TimerOption) error {
	return c.setTimerAt(function, c.Now().Add(d), value, opts...)
}

func (c *Context) setTimerAt(function string, t time.Time, value any, opts ...TimerOption) error {
	c.timers++
	s := timerSetting{key: c.Key() + "." + strconv.Itoa(c.timers), origin: c.Origin()}
	s.urgent = c.passesUrgency(function) && !t.After(c.Now())
	ch, err := c.rt.bot.timer(function, t, value, s, opts)
	if err != nil {
		return err
	}
	if once := onceOf(opts); once != nil {
		return c.setOnce(ch, function, once)
	}
	return c.kv.txn.Change(ch)
}

// maxUrgentTimers is how many timers of one run may be urgent. More would crowd out other urgent work.
const maxUrgentTimers = 16

// passesUrgency reports whether a timer that this run sets to fire at once is urgent, which means that a person waits
// for it. A timer passes its urgency on only to its announcements. Otherwise a chain of timers would stay urgent
// forever.
func (c *Context) passesUrgency(function string) bool {
	if !c.urgent || c.timers > maxUrgentTimers {
		return false
	}
	return c.entry.Type != fsm.EventTimer || function == announcer
}

// cancelTimer cancels a timer. If it returns true, the timer's function won't run, or, if it is running, its writes to
// the store are discarded. False means that the timer has run or never existed.
func (c *Context) cancelTimer(function, key string) (bool, error) {
	if err := c.rt.bot.checkTimer(function); err != nil {
		return false, err
	}
	k := fsm.TimerKey(function, key)
	_, err := c.kv.Get(k)
	if errors.Is(err, ErrNotFound) {
		return false, nil
	}
	c.kv.Delete(k)
	return err == nil, err
}

// Late returns how overdue a timer or a schedule was when this attempt began. That can be long
// if the cluster was down, or earlier attempts have failed.
func (c *Context) Late() time.Duration { return c.late }

// overdue returns how long ago a timer or a schedule was due; 0 for other events.
func (c *Context) overdue() time.Duration {
	if c.Scheduled().IsZero() {
		return 0
	}
	return max(0, c.Now().Sub(c.Scheduled()))
}

// setTimerAfter has set the timer when it returns nil.
func (s *Store) setTimerAfter(function string, d time.Duration, value any, opts ...TimerOption) error {
	return s.setTimerAt(function, s.bot.Now().Add(d), value, opts...)
}

func (s *Store) setTimerAt(function string, t time.Time, value any, opts ...TimerOption) error {
	ch, err := s.bot.timer(function, t, value, timerSetting{key: "s" + strconv.FormatUint(rand.Uint64(), 36)}, opts)
	if err != nil {
		return err
	}
	if once := onceOf(opts); once != nil {
		return s.setOnce(ch, function, once)
	}
	return s.write(ch, nil)
}

// cancelTimer cancels a timer, and reports whether there was one. It sends a conditional deletion even if this node
// knows of no such timer, because this node may be behind the leader.
func (s *Store) cancelTimer(function, key string) (bool, error) {
	if err := s.bot.checkTimer(function); err != nil {
		return false, err
	}
	ch := fsm.KVChange{Key: fsm.TimerKey(function, key), Delete: true}
	for {
		var version uint64
		if err := s.read(func(b *fsm.Bot) { version = b.KVRead(ch.Key).Version }); err != nil {
			return false, err
		}
		if err := s.write(ch, &version); !errors.Is(err, errs.ErrConflict) {
			return err == nil && version != 0, err
		}
		if err := pause.For(s.ctx, time.Millisecond); err != nil { // the conflicting write isn't applied here yet
			return false, err
		}
	}
}

// Timer is a pending timer.
type Timer struct {
	Key   string
	At    time.Time
	Value json.RawMessage
}

// timers returns the timers of a function whose keys begin with a prefix, in the order of the
// keys, as this node knows them.
func (s *Store) timers(function, prefix string) (out []Timer, err error) {
	err = s.read(func(b *fsm.Bot) {
		stored := b.KVScan(fsm.TimerKey(function, prefix), "")
		ofFunction := fsm.TimerKey(function, "")
		out = slices.Grow(out, countKeys(stored, 0))
		for key, item := range stored {
			out = append(out, Timer{
				Key: strings.TrimPrefix(key, ofFunction), At: time.UnixMilli(item.Expires),
				Value: json.RawMessage(jsonscan.Get(item.Value, "value")),
			})
		}
	})
	return out, err
}

// timer returns the write that sets a timer.
func (b *Bot) timer(
	function string, t time.Time, value any, s timerSetting, opts []TimerOption,
) (ch fsm.KVChange, err error) {
	if err := b.checkTimer(function); err != nil {
		return ch, err
	}
	for _, o := range opts {
		o(&s)
	}
	if !utf8.ValidString(s.key) {
		return ch, fmt.Errorf("botnode: timer %q: key %q is not valid UTF-8", function, s.key)
	}
	if t.UnixMilli() <= 0 {
		return ch, fmt.Errorf("botnode: timer %q: invalid time %v: must be after the Unix epoch", function, t)
	}
	body := struct {
		Guild   snowflake.ID `json:"guild_id,omitempty"`
		Channel snowflake.ID `json:"channel_id,omitempty"`
		User    snowflake.ID `json:"by,omitempty"` // as user_id, it would queue the timer in the order ByUser
		Urgent  bool         `json:"urgent,omitempty"`
		Value   any          `json:"value"`
	}{s.origin.Guild, s.origin.Channel, s.origin.User, s.urgent, value}
	ch = fsm.KVChange{Key: fsm.TimerKey(function, s.key), Expires: t.UnixMilli()}
	if !t.After(b.Now()) {
		ch.Expires = -ch.Expires // a negative time fires at once, without the leader checking its clock
	}
	if ch.Value, err = json.Marshal(body); err != nil {
		return ch, fmt.Errorf("botnode: timer %q: can't encode the value as JSON: %w", function, err)
	}
	if reads := b.handlers[function].reads; reads != nil {
		if err := reads(jsonscan.Get(ch.Value, "value")); err != nil {
			return ch, fmt.Errorf("botnode: timer %q: the value's type doesn't match the timer function: %w",
				function, err)
		}
	}
	return ch, nil
}

// checkTimer refuses timers of unregistered functions. It also fails while the node isn't running.
func (b *Bot) checkTimer(function string) error {
	if h := b.handlers[function]; h == nil || h.event != fsm.EventTimer {
		return fmt.Errorf("botnode: no function %q is registered with NewTimer", function)
	}
	_, _, err := b.running()
	return err
}

// timerFunctions returns the names of the functions that are registered with NewTimer.
func (b *Bot) timerFunctions() (names []string) {
	for name, h := range b.handlers {
		if h.event == fsm.EventTimer {
			names = append(names, name)
		}
	}
	return names
}

// TimerOnce drops duplicates, such as a web hook that is delivered twice. The first call with an id sets the timer. For
// the duration window, further calls with the same function and id do nothing and return nil. That holds on every node,
// and whether the first timer is pending, has run or was canceled. The id isn't the timer's key, which [TimerKey] sets.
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
