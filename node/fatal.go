package node

import (
	"errors"
	"fmt"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/storage/disk"
	"github.com/botnode/botnode/membership"
)

// fatal ends a node that must not go on. A fault that would survive a restart is marked on disk.
type fatal struct {
	identity *membership.Identity
	dir      string      // the data directory
	end      func(error) // Options.Fatal
	log      *zap.Logger
}

// raft handles a fatal error of Raft. If a leader has contradicted this node's log, the data directory is marked, so
// that only a recovery can use it. Otherwise the next start might discard committed entries.
func (f *fatal) raft(err error) {
	if errors.Is(err, consensus.ErrContradicted) {
		f.checkMark(f.identity.MarkContradicted(err.Error()))
		err = fmt.Errorf("%w (%w)", membership.ErrContradicted, err)
	}
	f.end(disk.NameInodes(f.dir, err))
}

// state handles a fatal error of the state machine, such as a state that differs from the other nodes'.
func (f *fatal) state(err error) {
	if diverged := new(fsm.DivergedError); errors.As(err, &diverged) {
		f.log.Error("this node's state differs from the majority's", zap.String("code", "state_diverged"),
			zap.Uint64("index", diverged.Index), zap.Stringer("own", diverged.Own),
			zap.Stringer("agreed", diverged.Agreed))
		f.checkMark(f.identity.MarkDiverged(diverged.Error()))
	}
	f.end(err)
}

// checkMark logs a failure to record in the data directory that its data differs from the cluster's.
func (f *fatal) checkMark(err error) {
	if err != nil {
		f.log.Error(
			"this node's data differs from the cluster's, and the data directory couldn't be marked as unusable",
			zap.String("code", "state_diverged"), zap.Error(err))
	}
}
