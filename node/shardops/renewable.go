package shardops

import (
	"context"
	"fmt"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node/status"
)

// ownerTime bounds the wait for a shard to have an owner: after a node's death another one has it
// within moments.
const ownerTime = 5 * time.Second

func (o *Ops) awaitOwner(ctx context.Context, bot string, key fsm.ShardKey) {
	ctx, cancel := context.WithTimeout(ctx, ownerTime)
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

// renewable returns an error if no new session could follow the shard's current one, or if that session
// may belong to another cluster. beside means that the current session continues until its successor
// takes over, which waits until there is room for both.
func (o *Ops) renewable(bot string, sh fsm.Shard, beside bool) (err error) {
	refused := func(hint, format string, args ...any) {
		err = admin.WithHint(fmt.Errorf("%w: "+format, append([]any{admin.ErrRefused}, args...)...), hint)
	}
	o.State.View(func(s *fsm.State) {
		b := s.Bot(bot)
		bound := o.Node.BacklogBound(s)
		left, reserve := b.Budget.Remaining, b.Config.IdentifyReserve
		switch {
		case sh.Parked:
			refused(fmt.Sprintf("`botnode shard connect %d` first, unless another cluster has it", sh.Key.Index), "shard %d is disconnected", sh.Key.Index)
		case sh.Owner.None():
			refused("`botnode status` says what it waits for", "no node has shard %d: it begins a session when one does", sh.Key.Index)
		case b.Next != 0 && beside:
			refused("`botnode status` shows how far that is", "bot %s is getting %d shards, each with a new session", bot, b.Next)
		case b.Budget.Limit > 0 && left <= 0:
			refused("wait for Discord's daily reset", "bot %s has no session starts left today", bot)
		case b.Budget.Limit > 0 && left <= reserve:
			refused(fmt.Sprintf("`botnode config set identify_reserve=%d` frees one", left-1), "bot %s has %d session starts left today, and keeps %d in reserve", bot, left, reserve)
		case !beside && sh.SID != "" && bound > 0 && b.BacklogBytes() >= bound:
			refused("`botnode status` names the handler that events wait for", "the backlog of bot %s is full, and no session begins before it has room", bot)
		}
	})
	return err
}

// refusedWith lists the other shards that Discord permanently refuses, if it refuses this one: once
// Discord accepts this shard, the others can be retried, too.
func (o *Ops) refusedWith(ctx context.Context, bot string, key fsm.ShardKey) (others []fsm.ShardKey) {
	reports, itself := o.Node.Reports(ctx), false
	o.State.View(func(s *fsm.State) {
		for _, sh := range s.Bot(bot).Shards() {
			switch rep, _ := status.OwnerReport(reports, sh.Owner.ID, bot, sh.Key); {
			case rep.Fatal == "" || sh.SID != "":
			case sh.Key == key:
				itself = true
			default:
				others = append(others, sh.Key)
			}
		}
	})
	if !itself {
		return nil
	}
	return others
}
