package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/consensus/forward"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/shard"
)

// lateProposer passes commands on to the cluster's log, and fails until that log is open. It exists because of the
// order of the start: the state machine needs its observers before Raft begins to apply, and those observers need a
// proposer.
//
// It also passes nothing on while the rules are older than fsm.OldestRules, so no other code has to know those rules.
// That covers the commands of Submit too: only a registered process has any, and it registers through Propose.
type lateProposer struct {
	id      string // this node's id
	machine *fsm.Machine
	p       atomic.Pointer[forward.Proposer]
	raft    func() *consensus.Raft // returns nil until Raft is open
}

// Propose implements replica.Log, as do the methods that follow.
func (l *lateProposer) Propose(ctx context.Context, cmd []byte) ([]byte, error) {
	p := l.p.Load()
	if p == nil {
		return nil, peers.ErrStarting
	}
	if err := l.awaitRules(ctx); err != nil {
		return nil, err
	}
	return p.Propose(ctx, cmd)
}

// errOldRules counts as consensus.ErrNoLeader, because it proves that the command wasn't appended.
var errOldRules = fmt.Errorf("%w that has raised the data format (rules version) to %d",
	consensus.ErrNoLeader, fsm.OldestRules)

// awaitRules waits until this node has applied rules under which it may propose.
func (l *lateProposer) awaitRules(ctx context.Context) error {
	for l.machine.Rules() < fsm.OldestRules {
		changed := l.machine.Changed()
		if l.machine.Rules() >= fsm.OldestRules { // they have risen before the channel was taken
			break
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return errOldRules
		}
	}
	return nil
}

// LinearizableIndex returns an index that covers what is committed.
func (l *lateProposer) LinearizableIndex(ctx context.Context) (uint64, error) {
	if p := l.p.Load(); p != nil {
		return p.LinearizableIndex(ctx)
	}
	return 0, peers.ErrStarting
}

// WaitApplied waits until the state covers an index.
func (l *lateProposer) WaitApplied(ctx context.Context, index uint64) error {
	return l.raft().WaitApplied(ctx, index) // a caller has an index only once Raft is open
}

// Leader returns the leader that this node knows.
func (l *lateProposer) Leader() consensus.Leader {
	if r := l.raft(); r != nil {
		return r.Leader()
	}
	return consensus.Leader{}
}

// Member reports whether this node is a server of its own configuration.
func (l *lateProposer) Member() bool {
	r := l.raft()
	return r != nil && slices.ContainsFunc(r.Servers(), func(s consensus.Server) bool { return s.ID == l.id })
}

// Submit implements shard.Proposer.
func (l *lateProposer) Submit(cmd []byte, done func([]byte, error)) {
	if p := l.p.Load(); p != nil {
		p.Submit(cmd, mapTooLarge(done))
		return
	}
	done(nil, peers.ErrStarting)
}

// SubmitShared submits a command that may wait at the leader for those of other nodes.
func (l *lateProposer) SubmitShared(cmd []byte, done func([]byte, error)) {
	if p := l.p.Load(); p != nil {
		p.SubmitShared(cmd, mapTooLarge(done))
		return
	}
	done(nil, peers.ErrStarting)
}

// SubmitRider submits a command that may wait to be sent with the next batch.
func (l *lateProposer) SubmitRider(cmd []byte, done func([]byte, error)) {
	if p := l.p.Load(); p != nil {
		p.SubmitRider(cmd, mapTooLarge(done))
		return
	}
	done(nil, peers.ErrStarting)
}

// mapTooLarge translates consensus.ErrTooLarge for package shard: such a command will never be accepted.
func mapTooLarge(done func([]byte, error)) func([]byte, error) {
	return func(res []byte, err error) {
		if errors.Is(err, consensus.ErrTooLarge) {
			err = fmt.Errorf("%w: %w", shard.ErrTooLarge, err)
		}
		done(res, err)
	}
}

// FlushRiders sends the commands that wait for a batch.
func (l *lateProposer) FlushRiders() {
	if p := l.p.Load(); p != nil {
		p.FlushRiders()
	}
}

// Lead implements shard.Proposer.
func (l *lateProposer) Lead(term uint64, cmd []byte) func(context.Context) ([]byte, error) {
	r := l.raft()
	if r == nil {
		return func(context.Context) ([]byte, error) { return nil, peers.ErrStarting }
	}
	if leads, ok := r.Established(); !ok || leads != term {
		return func(context.Context) ([]byte, error) { return nil, consensus.ErrNotLeader }
	}
	if l.machine.Rules() < fsm.OldestRules {
		return func(context.Context) ([]byte, error) { return nil, errOldRules }
	}
	// If leadership ends from here on, Raft refuses.
	f := r.Propose(fsm.EncodeBatch([][]byte{cmd}))
	return func(ctx context.Context) ([]byte, error) {
		_, res, err := f.Wait(ctx)
		if err != nil {
			return nil, err
		}
		if rs, ok := res.([]fsm.Result); ok && len(rs) == 1 {
			return fsm.EncodeResult(rs[0]), nil
		}
		return nil, errors.New("the Raft command was committed but returned no result")
	}
}
