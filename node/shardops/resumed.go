package shardops

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
)

// resumeTimeout is longer than it takes to undo a move that Discord refuses. A shard may be silent for other reasons,
// such as a full backlog, and has moved all the same.
const resumeTimeout = 5 * time.Second

// refusedMoves returns the record of the moves of the request's bot that were undone.
func (p *pinRequest) refusedMoves(s *fsm.State) fsm.RefusedMoves {
	if b := s.Bot(p.bot); b != nil {
		return b.RefusedMoves
	}
	return fsm.RefusedMoves{}
}

// refusal returns an error if a move to the request's node was undone since the request began.
func (p *pinRequest) refusal(s *fsm.State) error {
	refused := p.refusedMoves(s)
	isOfOtherNode := refused.At != "" && refused.At != p.to
	if p.to == "" || refused.Count <= p.refusedBefore || isOfOtherNode {
		return nil
	}
	return errs.WithHint(
		fmt.Errorf("%w: the move has failed: Discord refuses to resume the session on %s, so the shard has gone back",
			errs.ErrRefused, p.to),
		"`botnode drain NODE` moves a node's shards even so: they get new sessions, and miss some seconds of events")
}

// awaitResumed waits until Discord has accepted or refused the sessions of shards that have moved.
func (o *Ops) awaitResumed(ctx context.Context, p *pinRequest) (err error) {
	ctx, cancel := context.WithTimeout(ctx, resumeTimeout)
	defer cancel()
	_ = o.State.Await(ctx, func(s *fsm.State) bool {
		err = p.refusal(s)
		b := s.Bot(p.bot)
		return err != nil || b == nil || !slices.ContainsFunc(p.shards, func(k fsm.ShardKey) bool {
			sh, _ := b.Shard(k)
			return sh.AwaitsResume()
		})
	})
	return err
}
