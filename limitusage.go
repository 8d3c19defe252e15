package botnode

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/interactions"
	"github.com/botnode/botnode/internal/errs"
)

// This file counts the uses of a limit. docs/design/limits.md gives the reasons.

// reservation is an interaction that a limit has admitted. It counts while the journal has the interaction as
// unhandled, so nobody has to take it back.
type reservation struct {
	Layout uint32 `json:"layout"`
	Shard  uint32 `json:"shard"`
	Pos    uint64 `json:"pos"`
	Until  int64  `json:"until"` // when it stops counting at the latest, in Unix milliseconds
}

func (r reservation) pending(b *fsm.Bot) bool {
	e, ok := b.Entry(fsm.ShardKey{Layout: r.Layout, Index: r.Shard}, r.Pos)
	return ok && slices.Contains(e.Handlers, InteractionsHandler)
}

const (
	// admissionWait is how long an interaction waits for a reservation to end. A user sees the answer to a command
	// a moment before the journal has it as handled.
	admissionWait = 500 * time.Millisecond
	// admissionAge is the age at which it waits no longer, so that the refusal arrives in time.
	admissionAge = 2 * time.Second
	// maxReservation is how long a reservation of MaxConcurrent lasts at most. It lets the key expire.
	maxReservation = 24 * time.Hour
)

// runWithLimits runs f if all limits admit the interaction.
func (i *Interaction) runWithLimits(limits []limit, f func(*Interaction) error) error {
	// Look first, so that a use which one limit refuses takes no slot of another.
	for _, l := range limits {
		if _, err := i.awaitSlot(l); err != nil {
			return err
		}
	}
	var uses []fsm.KVChange
	for _, l := range limits {
		until, err := i.reserve(l)
		if err != nil {
			return err
		}
		if l.per > 0 {
			uses = append(uses, fsm.KVChange{Key: l.key(i) + "/" + i.ID().String(), Value: []byte("1"), Expires: until})
		}
	}
	if err := f(i); err != nil {
		return err
	}
	// These commit with the acknowledgement, which ends the reservations: a use never counts twice, or not at all.
	for _, use := range uses {
		if err := i.kv.txn.Change(use); err != nil {
			return err
		}
	}
	return nil
}

// reserve commits the interaction's reservation, unless an earlier run has. It returns when the reservation ends.
func (i *Interaction) reserve(l limit) (until int64, err error) {
	for {
		u, err := i.awaitSlot(l)
		if err != nil || u.own != 0 {
			return u.own, err
		}
		counts, kept := l.per, interactions.TokenWindow
		if l.per == 0 {
			counts, kept = maxReservation, maxReservation
		}
		own := reservation{Layout: i.entry.Shard.Layout, Shard: i.entry.Shard.Index, Pos: i.entry.Pos}
		own.Until = u.now.Add(counts).UnixMilli()
		value, err := json.Marshal(append(u.reserved, own))
		if err != nil {
			return 0, err
		}
		change := fsm.KVChange{Key: l.key(i), Value: value, Expires: u.now.Add(kept).UnixMilli()}
		if err := i.rt.bot.Store(i.Context).write(change, &u.version); !errors.Is(err, errs.ErrConflict) {
			return own.Until, err
		}
		select {
		case <-u.changed: // the conflicting write may not be applied here yet
		case <-i.Done():
			return 0, context.Cause(i.Context)
		}
	}
}

// awaitSlot returns a limit's usage if that admits the interaction, and else a user error.
func (i *Interaction) awaitSlot(l limit) (usage, error) {
	timeout := time.NewTimer(min(admissionWait, admissionAge-i.Age()))
	defer timeout.Stop()
	for last := false; ; {
		u := i.usage(l.key(i))
		if u.own != 0 || len(u.ends) < l.n {
			return u, nil
		}
		if last || u.finished >= l.n {
			return u, l.refusal(time.UnixMilli(u.ends[len(u.ends)-l.n]).Sub(u.now))
		}
		select {
		case <-u.changed:
		case <-timeout.C:
			last = true
		case <-i.Done():
			return u, context.Cause(i.Context)
		}
	}
}

// usage is what counts toward a limit at one moment.
type usage struct {
	now     time.Time
	changed <-chan struct{} // closed when the state has changed since
	version uint64          // of the limit's key

	reserved []reservation // those that are pending
	own      int64         // the Until of this interaction's reservation; 0 for none
	ends     []int64       // when each use stops counting, sorted
	finished int           // how many of ends are no reservations
}

// usage reads a limit's key, which lists the reservations, and the keys below it, one for each finished use.
func (c *Context) usage(key string) usage {
	u := usage{now: c.rt.now(), changed: c.rt.changed()}
	now := u.now.UnixMilli()
	c.rt.readBot(func(b *fsm.Bot) {
		item, _ := b.KVGet(key)
		u.version = item.Version
		_ = json.Unmarshal(item.Value, &u.reserved) // an absent key has none
		u.reserved = slices.DeleteFunc(u.reserved, func(r reservation) bool { return !r.pending(b) })
		for _, use := range b.KVScan(key+"/", "") {
			if use.Expires > now {
				u.ends = append(u.ends, use.Expires)
			}
		}
	})
	u.finished = len(u.ends)
	for _, r := range u.reserved {
		if r.Pos == c.entry.Pos {
			u.own = r.Until
		}
		if r.Until > now {
			u.ends = append(u.ends, r.Until)
		}
	}
	slices.Sort(u.ends)
	return u
}
