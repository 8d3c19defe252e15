package botnode

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/interactions"
	"github.com/botnode/botnode/internal/errs"
)

// reservation records that a limit has admitted an event. It counts toward the limit only while the journal has the
// event as unhandled, so nobody has to release it. docs/design/limits.md explains how uses are counted.
type reservation struct {
	Layout uint32 `json:"layout"`
	Shard  uint32 `json:"shard"`
	Pos    uint64 `json:"pos"`
	Until  int64  `json:"until"` // when it stops counting at the latest, in Unix milliseconds

	Handler string `json:"handler,omitempty"` // older versions leave out InteractionsHandler
}

func (r reservation) handler() string { return cmp.Or(r.Handler, InteractionsHandler) }

// pending reports whether the journal still has the reservation's event as unhandled.
func (r reservation) pending(b *fsm.Bot) bool {
	e, ok := b.Entry(fsm.ShardKey{Layout: r.Layout, Index: r.Shard}, r.Pos)
	return ok && slices.Contains(e.Handlers, r.handler())
}

const (
	// admissionWait is how long an interaction waits for another's reservation to end. The wait is needed because a
	// user sees the answer to a command a moment before the journal has that command as handled.
	admissionWait = 500 * time.Millisecond
	// admissionAge is the age at which an interaction stops waiting, so that the refusal still arrives in time.
	admissionAge = 2 * time.Second
	// maxReservation is how long a reservation of MaxConcurrent lasts at most, so that its key can expire.
	maxReservation = 24 * time.Hour
)

// runWithLimits runs f if all limits admit the interaction.
func (i *Interaction) runWithLimits(limits []limit, f func(*Interaction) error) error {
	// Check all limits before reserving any, so that a use which one limit refuses takes no slot of another.
	for _, l := range limits {
		if _, wait, err := i.awaitSlot(l, l.key(i.Context, i.routeKey())); err != nil || wait > 0 {
			return cmp.Or(err, l.refusal(wait))
		}
	}
	var uses []fsm.KVChange
	for _, l := range limits {
		key := l.key(i.Context, i.routeKey())
		until, wait, err := i.reserve(l, key)
		if err != nil || wait > 0 {
			return cmp.Or(err, l.refusal(wait))
		}
		if l.per > 0 {
			uses = append(uses, i.finishedUse(key, until))
		}
	}
	if err := f(i); err != nil {
		return err
	}
	// The finished uses commit with the acknowledgement, which also ends the reservations. So there is no moment at
	// which a use counts twice, or doesn't count.
	for _, use := range uses {
		if err := i.kv.txn.Change(use); err != nil {
			return err
		}
	}
	return nil
}

func useKey(key string, pos uint64, handler string) string {
	return fmt.Sprint(key, "/", pos, " ", handler)
}

// finishedUse returns the write that counts this event as a use of a cooldown, until a time in Unix milliseconds.
func (c *Context) finishedUse(key string, until int64) fsm.KVChange {
	return fsm.KVChange{Key: useKey(key, c.entry.Pos, c.handler), Value: []byte("1"), Expires: until}
}

// reserve commits the event's reservation, unless an earlier run has done so. If the limit admits the event, until is
// the time at which the reservation ends. Otherwise wait is how long it takes until the limit has room.
func (c *Context) reserve(l limit, key string) (until int64, wait time.Duration, err error) {
	for {
		u, wait, err := c.awaitSlot(l, key)
		if err != nil || wait > 0 || u.own != 0 {
			return u.own, wait, err
		}
		counts := l.per
		kept := interactions.TokenWindow
		if l.per == 0 {
			counts = maxReservation
			kept = maxReservation
		}
		own := reservation{Layout: c.entry.Shard.Layout, Shard: c.entry.Shard.Index, Pos: c.entry.Pos}
		own.Handler = c.handler
		own.Until = u.now.Add(counts).UnixMilli()
		value, err := json.Marshal(append(u.reserved, own))
		if err != nil {
			return 0, 0, err
		}
		change := fsm.KVChange{Key: key, Value: value, Expires: u.now.Add(kept).UnixMilli()}
		if err := c.rt.bot.Store(c.Context).write(change, &u.version); !errors.Is(err, errs.ErrConflict) {
			return own.Until, 0, err
		}
		select {
		case <-u.changed: // the conflicting write may not be applied here yet
		case <-c.Done():
			return 0, 0, context.Cause(c.Context)
		}
	}
}

// awaitSlot returns a limit's usage. If the limit doesn't admit the event, it also returns the time until the limit has
// room. If only reservations are in the way, it first waits briefly for one of them to end.
func (c *Context) awaitSlot(l limit, key string) (usage, time.Duration, error) {
	timeout := time.NewTimer(min(admissionWait, admissionAge-c.Age()))
	defer timeout.Stop()
	for timedOut := false; ; {
		u := c.usage(key)
		if u.own != 0 || len(u.ends) < l.n {
			return u, 0, nil
		}
		if timedOut || u.finished >= l.n {
			return u, time.UnixMilli(u.ends[len(u.ends)-l.n]).Sub(u.now), nil
		}
		select {
		case <-u.changed:
		case <-timeout.C:
			timedOut = true
		case <-c.Done():
			return u, 0, context.Cause(c.Context)
		}
	}
}

// usage is what counts toward a limit at one moment.
type usage struct {
	now     time.Time
	changed <-chan struct{} // closed when the state has changed since
	version uint64          // of the limit's key

	reserved []reservation // the reservations that are pending
	own      int64         // the Until of this run's reservation; 0 for none
	ends     []int64       // when each use stops counting, sorted
	finished int           // how many of ends belong to finished uses, not to reservations
}

// usage reads a limit's key, which lists the reservations, and the keys below it, one for each finished use.
func (c *Context) usage(key string) usage {
	u := usage{now: c.rt.now(), changed: c.rt.changed()}
	now := u.now.UnixMilli()
	c.rt.readBot(func(b *fsm.Bot) {
		item, _ := b.KVGet(key)
		u.version = item.Version
		_ = json.Unmarshal(item.Value, &u.reserved) // an absent key has no reservations
		u.reserved = slices.DeleteFunc(u.reserved, func(r reservation) bool { return !r.pending(b) })
		for _, use := range b.KVScan(key+"/", "") {
			if use.Expires > now {
				u.ends = append(u.ends, use.Expires)
			}
		}
		u.finished = len(u.ends)
		own, _ := b.KVGet(useKey(key, c.entry.Pos, c.handler))
		u.own = own.Expires
		for _, r := range u.reserved {
			if r.Pos == c.entry.Pos && r.handler() == c.handler {
				u.own = r.Until
			}
			if _, counted := b.KVGet(useKey(key, r.Pos, r.handler())); !counted && r.Until > now {
				u.ends = append(u.ends, r.Until)
			}
		}
	})
	slices.Sort(u.ends)
	return u
}
