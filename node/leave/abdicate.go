package leave

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/pause"
)

// abdicatePatience bounds the wait for another leader. abdicateAgain is the pause between two transfer
// attempts.
const (
	abdicatePatience = 15 * time.Second
	abdicateAgain    = 100 * time.Millisecond
)

var errNoSuccessor = fmt.Errorf("no other node has taken the leadership for %v", abdicatePatience)

// office is the part of consensus.Raft that abdicate uses.
type office interface {
	Leader() consensus.Leader
	TransferLeadership(ctx context.Context, to string) error
}

// abdicate gives this node's leadership away and waits until another node leads. It retries, since a
// transfer fails while no follower has caught up, or while a backup is being restored.
func abdicate(ctx context.Context, self string, r office) error {
	ctx, cancel := context.WithTimeoutCause(ctx, abdicatePatience, errNoSuccessor)
	defer cancel()
	var failed error
	for {
		again := 5 * time.Millisecond
		switch l := r.Leader(); {
		case l.Known && l.ID != self:
			return nil
		case l.Known:
			failed, again = r.TransferLeadership(ctx, ""), abdicateAgain
		}
		if err := pause.For(ctx, again); err != nil {
			return errors.Join(err, failed)
		}
	}
}
