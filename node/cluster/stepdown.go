package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/base/pause"
)

// stepDownTimeout bounds the wait for another leader. stepDownRetry is the pause between two transfer
// attempts.
const (
	stepDownTimeout = 15 * time.Second
	stepDownRetry   = 100 * time.Millisecond
)

var errNoSuccessor = fmt.Errorf("timed out after %v waiting for another node to become the leader", stepDownTimeout)

// leadership is the part of consensus.Raft that stepDown uses.
type leadership interface {
	Leader() consensus.Leader
	TransferLeadership(ctx context.Context, to string) error
}

// stepDown gives this node's leadership away and waits until another node leads. It retries, since a
// transfer fails while no follower has caught up, or while a backup is being restored.
func stepDown(ctx context.Context, self string, r leadership) error {
	ctx, cancel := context.WithTimeoutCause(ctx, stepDownTimeout, errNoSuccessor)
	defer cancel()
	var failed error
	for {
		again := 5 * time.Millisecond
		switch l := r.Leader(); {
		case l.Known && l.ID != self:
			return nil
		case l.Known:
			failed = r.TransferLeadership(ctx, "")
			again = stepDownRetry
		}
		if err := pause.For(ctx, again); err != nil {
			return errors.Join(err, failed)
		}
	}
}
