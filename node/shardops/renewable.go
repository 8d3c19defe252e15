package shardops

import (
	"context"
	"fmt"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/node/status"
)

// ownerTimeout bounds the wait for a shard to have an owner: after a node's death another one has it
// within moments.
const ownerTimeout = 5 * time.Second

func (o *Ops) awaitOwner(ctx context.Context, bot string, key fsm.ShardKey) {
	ctx, cancel := context.WithTimeout(ctx, ownerTimeout)
	defer cancel()
	_ = o.State.Await(ctx, func(s *fsm.State) bool { // on timeout, renewable reports it
		b := s.Bot(bot)
		if b == nil {
			return true
		}
		sh, _ := b.Shard(key)
		return sh.Parked || !sh.Owner.None()
	})
}

// renewable returns an error if no new session could follow the shard's current one, or if the current session may
// belong to another cluster. beside means that the current session continues until the new one takes over. A full
// backlog is no obstacle then, since the new session waits until there is room.
func (o *Ops) renewable(bot string, sh fsm.Shard, beside bool) (err error) {
	refused := func(hint, format string, args ...any) {
		err = errs.WithHint(fmt.Errorf("%w: "+format, append([]any{errs.ErrRefused}, args...)...), hint)
	}
	o.State.View(func(s *fsm.State) {
		b := s.Bot(bot)
		if b == nil {
			err = errs.ErrUnknownBot
			return
		}
		bound := o.Node.BacklogBound(s)
		left := b.Budget.Remaining
		reserve := b.Config.IdentifyReserve
		switch {
		case sh.Parked:
			refused(fmt.Sprintf("run `botnode shard connect %d` first, unless another cluster runs the shard",
				sh.Key.Index),
				"shard %d is disconnected", sh.Key.Index)
		case sh.Owner.None():
			refused("`botnode status` shows the cause",
				"shard %d is unassigned; it starts a session once it is assigned to a node", sh.Key.Index)
		case b.Next != 0 && beside:
			refused("`botnode status` shows the progress",
				"bot %s is resharding to %d shards, which gives every shard a new session anyway", bot, b.Next)
		case b.Budget.Limit > 0 && left <= 0:
			refused("wait until Discord resets the daily limit on session starts",
				"bot %s has no session starts left today", bot)
		case b.Budget.Limit > 0 && left <= reserve:
			refused(fmt.Sprintf(
				"to allow one more session start, lower the reserve: `botnode config set identify_reserve=%d`", left-1),
				"bot %s has only %d session starts left today, and the identify_reserve setting reserves %d",
				bot, left, reserve)
		case !beside && sh.SID != "" && bound > 0 && b.BacklogBytes() >= bound:
			refused("`botnode status` shows which handler is behind",
				"the event backlog of bot %s is full; no session can start until more events are handled", bot)
		}
	})
	return err
}

// refusedWith lists the other shards that Discord permanently refuses, if it also refuses the shard key. Once Discord
// accepts that shard, the others can be retried, too.
func (o *Ops) refusedWith(ctx context.Context, bot string, key fsm.ShardKey) (others []fsm.ShardKey) {
	reports := o.Node.Reports(ctx)
	itself := false
	o.State.View(func(s *fsm.State) {
		b := s.Bot(bot)
		if b == nil {
			return
		}
		for _, sh := range b.Shards() {
			rep, _ := status.OwnerReport(reports, sh.Owner.ID, bot, sh.Key)
			if rep.Fatal == "" || sh.SID != "" {
				continue
			}
			if sh.Key == key {
				itself = true
			} else {
				others = append(others, sh.Key)
			}
		}
	})
	if !itself {
		return nil
	}
	return others
}
