package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/node/peers"
)

const (
	// quorumCheckTimeout bounds the quorum check that a leaving node makes before it hands anything over.
	quorumCheckTimeout = 5 * time.Second
	// leaderlessTimeout is how long a node that is leaving waits for a leader's answer
	// before it gives up: longer than any election takes while a majority lives.
	leaderlessTimeout = 5 * time.Second
)

var (
	errQuorumLost    = fmt.Errorf("no response from a leader for %v", leaderlessTimeout)
	errQuorumTimeout = errors.New("timed out waiting for a quorum of voters")
)

const hintLeave = "leaving needs a quorum: restart the nodes that `botnode status` shows as down. " +
	"If they are permanently gone, use `botnode node remove`, or `botnode recover` if no quorum is left. " +
	"To stop this node but keep it a member, just stop its process"

// Left is closed when the node has left its cluster and should end.
func (m *Member) Left() <-chan struct{} { return m.left }

// SetWorkers sets the function that hands this node's workers over to other nodes. Leave calls it before anything else
// is given up. Its effect can't be undone.
func (m *Member) SetWorkers(handOver func()) { m.workers.Store(&handOver) }

// Leave implements admin.Member.
func (m *Member) Leave(ctx context.Context) error {
	if !m.o.State.Member() {
		return errs.ErrNotInCluster
	}
	switch {
	case m.o.Peers.Alone():
		return errs.WithHint(fmt.Errorf("%w: the cluster's only node can't leave", errs.ErrRefused),
			"stop the node instead")
	case m.o.Peers.IsVoter() && !m.o.Peers.OtherVoter(m.o.Self.ID):
		return errs.WithHint(fmt.Errorf("%w: the cluster's only voter can't leave", errs.ErrRefused),
			"first make another node a voter with `botnode node promote`")
	}
	if err := m.checkQuorum(ctx); err != nil {
		err := fmt.Errorf("%w: nothing was done; the node is still a member and keeps its shards: %w",
			errs.ErrNoQuorum, err)
		return errs.WithHint(err, hintLeave)
	}
	if refused, hint := m.checkQuorumWithout(ctx, m.o.Self.ID); refused != "" {
		return errs.WithHint(fmt.Errorf("%w: %s", errs.ErrRefused, refused), hint)
	}
	if err := m.handWorkersOver(ctx); err != nil {
		return err
	}
	during, end := m.whileQuorum(ctx)
	defer end()
	m.addHandOver(1)
	if err := m.removeSelf(during); err != nil && m.o.State.Member() {
		m.addHandOver(-1) // otherwise the node would stay a member without shards
		if cause := context.Cause(during); cause != nil {
			err = cause
		}
		return errs.WithHint(fmt.Errorf("%w: failed to leave, so the node is still a member; "+
			"some of its shards may already have moved to other nodes: %w", errs.ErrNoQuorum, err), hintLeave)
	}
	_ = m.o.Gossip.Leave(time.Second) // gossip finds out by itself otherwise
	m.o.Log.Info("left the cluster")
	m.leftOnce.Do(func() { close(m.left) })
	return nil
}

// handWorkersOver hands the node's workers over and waits for that, which may take longer than a request may last. If
// ctx ends first, it returns an error, and the hand-over goes on.
func (m *Member) handWorkersOver(ctx context.Context) error {
	handOver := m.workers.Load()
	if handOver == nil {
		return nil
	}
	pause.Abandon(ctx, 0, func(context.Context) { (*handOver)() })
	if ctx.Err() == nil {
		return nil
	}
	err := fmt.Errorf("%w: the node has not left yet: its worker is still moving to another node", errs.ErrRefused)
	return errs.WithHint(err,
		"run `botnode leave` again in a minute. "+
			"To stay in the cluster instead, restart the node so that it can run the worker again")
}

// checkQuorum checks that a quorum answers.
func (m *Member) checkQuorum(ctx context.Context) error {
	if err := m.o.State.AwaitLeader(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, quorumCheckTimeout, errQuorumTimeout)
	defer cancel()
	if err := m.o.State.Sync(ctx); err != nil {
		if cause := context.Cause(ctx); cause != nil {
			err = cause
		}
		return err
	}
	return nil
}

// whileQuorum returns a context that is cancelled when no leader has answered this node for leaderlessTimeout, or when
// end is called.
func (m *Member) whileQuorum(ctx context.Context) (_ context.Context, end func()) {
	last := time.Now()
	return cancelOnError(ctx, func(now time.Time) error {
		switch {
		case m.o.Manager.Fresh():
			last = now
		case now.Sub(last) > leaderlessTimeout:
			return errQuorumLost
		}
		return nil
	})
}

// cancelOnError calls check at short intervals. It returns a context that is cancelled with check's first error, or
// when end is called.
func cancelOnError(ctx context.Context, check func(now time.Time) error) (_ context.Context, end func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	var watch sync.WaitGroup
	watch.Go(func() {
		for pause.For(ctx, 50*time.Millisecond) == nil {
			if err := check(time.Now()); err != nil {
				cancel(err)
			}
		}
	})
	return ctx, func() {
		cancel(nil)
		watch.Wait()
	}
}

// removeSelf hands everything over and has the leader remove this node.
func (m *Member) removeSelf(ctx context.Context) error {
	if !m.o.Peers.Alone() {
		m.await(ctx, m.o.Manager.Idle)
	}
	err := stepDown(ctx, m.o.Self.ID, m.o.Raft)
	if err == nil {
		_, err = m.o.Peers.AskLeader(ctx, peers.Request{Kind: "remove", ID: m.o.Self.ID})
	}
	return err
}
