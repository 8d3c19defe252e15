package consensus

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

var (
	// ErrNotLeader says that this node isn't the leader: the entry was not appended.
	ErrNotLeader = errors.New("not the leader")
	// ErrNoLeader says that no leader is known: the command was not appended.
	ErrNoLeader = errors.New("no leader is known")
	// ErrUnknownOutcome says that the entry may be committed, now or later, or never. Propose the same bytes again.
	ErrUnknownOutcome = errors.New("outcome unknown")
	// ErrShutdown says that the node was closed before the call: the entry was not appended.
	ErrShutdown = errors.New("this node's Raft service is shut down")
	// ErrClosed says that the proposer was closed before the command was sent: it was not appended.
	ErrClosed = errors.New("can't accept the write: the queue for Raft writes has been shut down")
	// ErrBusy says that the proposer's queue is full: the command was not appended.
	ErrBusy = errors.New("the queue for Raft writes is full")
	// ErrTooLarge says that an entry is empty or exceeds the size limit.
	ErrTooLarge = errors.New("entry is too large")
	// ErrHasState says that a node that already belongs to a cluster was asked to bootstrap.
	ErrHasState = errors.New("the data directory already belongs to a cluster")
	// ErrLogGap says that entries are missing between the snapshot that was restored and the log.
	ErrLogGap = errors.New("entries are missing between the snapshot and the Raft log")
	// ErrStore wraps every failed access to the log or the vote. No write may follow such a failure: see guard.
	ErrStore = errors.New("the Raft log store failed")
	// ErrRestore says that the state machine couldn't be restored from a snapshot.
	ErrRestore = errors.New("can't restore the state from a snapshot")
	// ErrContradicted says that a leader wants to replace entries that this node has committed. Raft rules that out, so
	// one of its assumptions is broken, for example by a machine that was restored from an image. The entries are kept.
	ErrContradicted = errors.New("the leader's Raft log conflicts with entries that this node has committed")
	// ErrCallRefused is wrapped by a Caller's error if the other node has answered with an error.
	ErrCallRefused = errors.New("the other node has refused the request")
	// ErrNothingToSnapshot says that there is nothing new since the last snapshot.
	ErrNothingToSnapshot = errors.New("no snapshot taken: nothing has changed since the last one")
)

// NotAppended reports whether err proves that the entry was not appended and never will be.
func NotAppended(err error) bool {
	if errors.Is(err, ErrUnknownOutcome) {
		return false // an earlier attempt may have been appended, or the shutdown interrupted this one
	}
	for _, sure := range []error{ErrNotLeader, ErrNoLeader, ErrShutdown, ErrClosed, ErrBusy, ErrTooLarge} {
		if errors.Is(err, sure) {
			return true
		}
	}
	return false
}

// classify maps a raft error to one of the errors above. An unrecognized error becomes ErrUnknownOutcome, which is
// always safe because every command is idempotent.
func classify(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader),
		errors.Is(err, raft.ErrLeadershipTransferInProgress),
		errors.Is(err, raft.ErrEnqueueTimeout):
		return fmt.Errorf("%w: %w", ErrNotLeader, err)
	case errors.Is(err, raft.ErrNothingNewToSnapshot):
		return ErrNothingToSnapshot
	case errors.Is(err, raft.ErrCantBootstrap):
		return ErrHasState
	default:
		return fmt.Errorf("%w: %w", ErrUnknownOutcome, err)
	}
}

// Unknown wraps the cause of an unknown outcome.
func Unknown(cause error) error {
	if cause == nil {
		return ErrUnknownOutcome
	}
	return fmt.Errorf("%w: %w", ErrUnknownOutcome, cause)
}
