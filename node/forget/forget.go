// Package forget (not public API) removes what a node keeps about people: on an operator's order, and when it has
// grown old. The replicated state erases its own part (fsm.Erase, fsm.ExpireEvents). This package proposes the
// expiries, and does what each node must do for itself. See docs/design/forget.md.
package forget

import (
	"context"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/replica"
)

// Log is the node's Raft log.
type Log interface {
	// Purge takes a snapshot, and deletes all entries and snapshots before it.
	Purge(context.Context) error
	Servers() []consensus.Server
}

// Eraser erases a node's own data about a subject, which is a user or a guild, and the data that has expired. All
// fields but Dir, InBackups, Tail and StoodDown are required.
type Eraser struct {
	ID    string
	Dir   string // data directory, "" for memory
	State *replica.Replica
	Raft  Log
	// InBackups is the time for which daily backups are kept, or 0 without them.
	InBackups time.Duration
	// Stories drops this node's stories of a subject.
	Stories func(context.Context, fsm.Subject) error
	// Errors drops the texts of the errors up to a time that this node has in memory.
	Errors func(upTo time.Time, erasure bool)
	// EraseOutput drops all that this node's workers have printed, and ExpireOutput what they printed before a time.
	EraseOutput  func() error
	ExpireOutput func(before time.Time)
	// Tail drops the last lines of the node's log output, which it keeps in memory.
	Tail func()
	// StoodDown drops the events of the clusters that this node has given up.
	StoodDown func()
	// Reached is clock.Clock.Reached.
	Reached func() (t time.Time, sure bool)
	Log     *zap.Logger

	purged time.Time // when the log was last purged; owned by Follow
}

const (
	// pollEvery is the pause between two looks at the state's erasures.
	pollEvery = time.Second
	// recordsArrive is longer than the record of a finished event takes to reach the stories.
	recordsArrive = 500 * time.Millisecond
	// retryAfter is the pause after a failure: a snapshot costs too much to be tried each second.
	retryAfter = 10 * time.Second
)

// Follow carries out the erasures on this node's own data, and purges its log at intervals, until ctx ends.
func (e *Eraser) Follow(ctx context.Context) {
	e.purged = e.lastPurge()
	pause.Every(ctx, pollEvery, func(now time.Time) {
		if !e.due(now) {
			e.settle(ctx)
			return
		}
		// Catch up and check again. A state that is behind may lack this node's own report that it has done the
		// erasure, or may still have what has expired.
		if e.State.Sync(ctx) != nil || !e.due(now) {
			return
		}
		if err := e.erase(ctx); err != nil && ctx.Err() == nil {
			e.Log.Warn("can't delete this node's copy of erased or expired events; will retry",
				zap.String("code", "forget_failed"), zap.Error(err))
			_ = pause.For(ctx, retryAfter) // Every ends with ctx
		}
	})
}

// due reports whether an erasure waits for this node, or the log is to be purged.
func (e *Eraser) due(now time.Time) (due bool) {
	e.State.View(func(s *fsm.State) {
		due = s.Scanned() > s.ErasedBy(e.ID)
		if every, bounded := e.purgeInterval(s); bounded {
			due = due || now.Sub(e.purged).Abs() >= every // the clock may have been set back
		}
	})
	return due
}

// erase drops this node's data about all subjects whose erasure waits for it, with one purge of the log. If no erasure
// waits, it only drops what is old.
func (e *Eraser) erase(ctx context.Context) error {
	var waiting []fsm.Erasure
	var every time.Duration
	e.State.View(func(s *fsm.State) {
		every, _ = e.purgeInterval(s)
		done := s.ErasedBy(e.ID)
		scanned := s.Scanned()
		waiting = slices.DeleteFunc(s.Erasures(), func(x fsm.Erasure) bool { return x.N <= done || x.N > scanned })
	})
	if len(waiting) == 0 {
		if now, sure := e.Reached(); sure {
			e.Errors(now.Add(-dueAfter*every), false)
			e.ExpireOutput(now.Add(-dueAfter * every))
		}
		return e.purge(ctx)
	}
	if err := pause.For(ctx, recordsArrive); err != nil {
		return err
	}
	for _, x := range waiting {
		if err := e.Stories(ctx, x.Subject); err != nil {
			return fmt.Errorf("stories: %w", err)
		}
	}
	if err := e.EraseOutput(); err != nil {
		return fmt.Errorf("the worker's output: %w", err)
	}
	if err := e.purge(ctx); err != nil {
		return err
	}
	e.Errors(time.Now(), true)
	if e.Tail != nil {
		e.Tail()
	}
	_, err := e.State.Command(ctx, &fsm.Erased{Node: e.ID, N: waiting[len(waiting)-1].N})
	return err
}

// settle has the state drop the ids of the subjects that all members have erased, if this node leads.
func (e *Eraser) settle(ctx context.Context) {
	var all, settled uint64
	e.State.View(func(s *fsm.State) {
		all = s.Scanned()
		settled = s.ErasedBy("")
	})
	if all == settled || e.State.Freshness().Leader != e.ID {
		return
	}
	members := e.Raft.Servers()
	e.State.View(func(s *fsm.State) {
		for _, member := range members {
			all = min(all, s.ErasedBy(member.ID))
		}
	})
	if all > settled {
		_, _ = e.State.Command(ctx, &fsm.Erased{N: all}) // the next look tries again
	}
}
