// Package leave hands a node's shards and its leadership over before it stops or leaves its
// cluster, and notices when others have removed it.
package leave

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/replica"
	"github.com/botnode/botnode/shard"
)

const (
	// leaveQuorum bounds the quorum check that a leaving node makes before it hands anything over.
	leaveQuorum = 5 * time.Second
	// leavePatience is how long a node that is leaving waits for a leader's answer
	// before it gives up: longer than any election takes while a majority lives.
	leavePatience = 5 * time.Second
)

var errQuorumLost = fmt.Errorf("no leader has answered for %v", leavePatience)

const hintLeave = "nodes that are missing: `botnode status` shows them; start them again, or `botnode node remove` those that are gone for good while a majority is left. " +
	"To end this process alone, stop it: it stays a member and can come back. Where the majority is gone for good: `botnode recover`"

// Options configure a Leaver.
type Options struct {
	Self    fsm.NodeRef
	State   *replica.Replica
	Raft    *consensus.Raft
	Manager *shard.Manager
	Members *membership.Membership
	Peers   *peers.Peers
	// Remainder says why a node's vote can't be taken away, "" if it can.
	Remainder func(ctx context.Context, id string) (refused, hint string)
	Log       *zap.Logger
}

// Leaver hands over its node's shards and leadership.
type Leaver struct {
	o        Options
	left     chan struct{} // closed when the node has left its cluster
	leftOnce sync.Once
	workers  atomic.Pointer[func()] // hands the workers over; nil if there can be none

	mu      sync.Mutex   // held while handing changes
	handing atomic.Int32 // leaves and stops in progress
}

// New returns the Leaver of a node.
func New(o Options) *Leaver { return &Leaver{o: o, left: make(chan struct{})} }

// Left is closed when the node has left its cluster and should end.
func (l *Leaver) Left() <-chan struct{} { return l.left }

// SetWorkers has Leave call handOver before anything else is given up. Its effect can't be undone.
func (l *Leaver) SetWorkers(handOver func()) { l.workers.Store(&handOver) }

// UnderWay returns how many leaves and stops are handing this node's shards over. There can be two,
// since a leave continues after its client has given up.
func (l *Leaver) UnderWay() int32 { return l.handing.Load() }

// add adjusts the count of leaves and stops in progress. The node gets no shards while it is positive.
func (l *Leaver) add(by int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.o.Manager.SetLeaving(l.handing.Add(by) > 0)
}

// Leave implements admin.Member.
func (l *Leaver) Leave(ctx context.Context) error {
	if !l.o.State.Member() {
		return admin.ErrNotInCluster
	}
	switch {
	case l.o.Peers.Alone():
		return admin.WithHint(fmt.Errorf("%w: this is the cluster's only node", admin.ErrRefused), "stop it instead")
	case l.o.Peers.Votes() && !l.o.Peers.OtherVoter(l.o.Self.ID):
		return admin.WithHint(fmt.Errorf("%w: this is the cluster's only voter: nobody else could lead it", admin.ErrRefused), "promote another node first")
	}
	if err := l.leavable(ctx); err != nil {
		return admin.WithHint(fmt.Errorf("%w: nothing was done: the node is a member and keeps its shards: %w", admin.ErrNoQuorum, err), hintLeave)
	}
	if refused, hint := l.o.Remainder(ctx, l.o.Self.ID); refused != "" {
		return admin.WithHint(fmt.Errorf("%w: %s", admin.ErrRefused, refused), hint)
	}
	if err := l.handWorkersOver(ctx); err != nil {
		return err
	}
	during, end := l.whileQuorum(ctx)
	defer end()
	l.add(1)
	if err := l.remove(during); err != nil && l.o.State.Member() {
		l.add(-1) // otherwise the node would stay a member without shards
		if cause := context.Cause(during); cause != nil {
			err = cause
		}
		return admin.WithHint(fmt.Errorf("%w: the node is still a member; shards that it has handed over stay where they are, or come back to it: %w", admin.ErrNoQuorum, err), hintLeave)
	}
	_ = l.o.Members.Leave(time.Second) // gossip finds out by itself otherwise
	l.o.Log.Info("left the cluster")
	l.leftOnce.Do(func() { close(l.left) })
	return nil
}

// handWorkersOver waits for the workers, which may take longer than a request may. They go on leaving then.
func (l *Leaver) handWorkersOver(ctx context.Context) error {
	handOver := l.workers.Load()
	if handOver == nil {
		return nil
	}
	pause.Abandon(ctx, 0, func(context.Context) { (*handOver)() })
	if ctx.Err() == nil {
		return nil
	}
	err := fmt.Errorf("%w: the node is still a member, and is handing its worker over", admin.ErrRefused)
	return admin.WithHint(err, "leave again in a minute; if the node is to stay, restart it, or it runs no worker")
}

// leavable checks that a quorum answers.
func (l *Leaver) leavable(ctx context.Context) error {
	if err := l.o.State.AwaitLeader(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, leaveQuorum, errors.New("no majority of the voters answers"))
	defer cancel()
	if err := l.o.State.Sync(ctx); err != nil {
		if cause := context.Cause(ctx); cause != nil {
			err = cause
		}
		return err
	}
	return nil
}

// whileQuorum returns a context that ends when no leader has answered this node for
// a while, or with end.
func (l *Leaver) whileQuorum(ctx context.Context) (_ context.Context, end func()) {
	last := time.Now()
	return while(ctx, func(now time.Time) error {
		switch {
		case l.o.Manager.Fresh():
			last = now
		case now.Sub(last) > leavePatience:
			return errQuorumLost
		}
		return nil
	})
}

// while polls on, and returns a context that is cancelled with on's first error, or by end.
func while(ctx context.Context, on func(now time.Time) error) (_ context.Context, end func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	var watch sync.WaitGroup
	watch.Go(func() {
		for pause.For(ctx, 50*time.Millisecond) == nil {
			if err := on(time.Now()); err != nil {
				cancel(err)
			}
		}
	})
	return ctx, func() {
		cancel(nil)
		watch.Wait()
	}
}

// remove hands everything over and has the leader remove this node.
func (l *Leaver) remove(ctx context.Context) error {
	if !l.o.Peers.Alone() {
		l.moveAway(ctx)
	}
	err := abdicate(ctx, l.o.Self.ID, l.o.Raft)
	if err == nil {
		_, err = l.o.Peers.AskLeader(ctx, peers.Request{Kind: "remove", ID: l.o.Self.ID})
	}
	return err
}
