package forward

import (
	"context"
	"errors"
	"time"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/base/pause"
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
