package forward

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/pause"
)

// retryMin and retryMax bound the pause between two attempts of Propose.
const (
	retryMin = 2 * time.Millisecond
	retryMax = 100 * time.Millisecond
)

// Propose retries a command, across leader changes, until it is applied or ctx ends. It resends the same bytes, since
// commands are idempotent. If ctx ends, the error says whether an attempt may have been appended.
func (p *Proposer) Propose(ctx context.Context, cmd []byte) ([]byte, error) {
	type outcome struct {
		res []byte
		err error
	}
	var maybe error // the first attempt whose outcome is unknown
	for wait := retryMin; ; wait = min(2*wait, retryMax) {
		answer := make(chan outcome, 1)
		err := p.SubmitContext(ctx, cmd, func(res []byte, err error) { answer <- outcome{res, err} })
		if err == nil {
			select {
			case o := <-answer:
				if o.err == nil {
					return o.res, nil
				}
				err = o.err
			case <-ctx.Done():
				return nil, consensus.Unknown(context.Cause(ctx))
			}
		}
		if maybe == nil && !consensus.NotAppended(err) {
			maybe = err
		}
		if errors.Is(err, consensus.ErrClosed) || errors.Is(err, consensus.ErrTooLarge) || pause.For(ctx, wait) != nil {
			return nil, errors.Join(maybe, err, context.Cause(ctx))
		}
	}
}

// LinearizableIndex asks the leader for an index that covers every entry committed before the call. Once this node has
// applied that index, its state is up to date. The method works on every node.
func (p *Proposer) LinearizableIndex(ctx context.Context) (uint64, error) {
	leader := p.o.Raft.Leader()
	switch {
	case !leader.Known:
		return 0, consensus.ErrNoLeader
	case leader.ID == p.o.Raft.ID():
		return p.o.Raft.LinearizableIndex(ctx)
	}
	answer, err := p.o.Caller.Call(ctx, leader.Addr, []byte{askIndex})
	if err != nil {
		return 0, fmt.Errorf("can't get the latest commit index from leader %s: %w", leader.ID, err)
	}
	index, _, err := decodeOutcome(answer)
	return index, err
}
