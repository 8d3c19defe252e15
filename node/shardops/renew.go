package shardops

import (
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/replica"
)

// RenewShard implements admin.Sessions. It gives a shard a new session. If possible, the new session first runs beside
// the old one, so that no event is lost. Otherwise the old session is ended first.
func (o *Ops) RenewShard(ctx context.Context, bot string, index int) (api.Shard, error) {
	key, err := KeyOf(o.State, bot, index)
	if err != nil {
		return api.Shard{}, err
	}
	o.awaitOwner(ctx, bot, key)
	refused := o.refusedWith(ctx, bot, key)
	begin := o.endSession
	limit := readyTimeout
	if o.canOverlap(ctx, bot, key) {
		begin = o.succeedSession
		limit = successionTimeout
	}
	sessions, err := begin(ctx, bot, key)
	if err != nil {
		return api.Shard{}, err
	}
	o.Log.Info("renewing the shard's session at an operator's request",
		zap.String("bot", bot), zap.Uint32("shard", key.Index))
	bounded, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	o.awaitSession(bounded, bot, key, sessions)
	out := o.awaitReady(bounded, bot, key)
	if out.State == "ready" {
		for _, other := range refused {
			if _, err := o.endSession(ctx, bot, other); err != nil {
				o.Log.Info("can't start a new session for a shard whose login Discord had rejected",
					zap.String("bot", bot), zap.Uint32("shard", other.Index), zap.Error(err))
			}
		}
	}
	return out, nil
}

// refusalEvery is how often an owner is asked whether Discord refuses the new session.
const refusalEvery = time.Second

// awaitSession waits until a shard's session count exceeds sessions and the new session has repaired the cache, or
// Discord refuses the new session.
func (o *Ops) awaitSession(ctx context.Context, bot string, key fsm.ShardKey, sessions uint64) {
	for ctx.Err() == nil {
		var sh record
		var isRenewed bool
		look, cancel := context.WithTimeout(ctx, refusalEvery)
		_ = pause.Until(look, func() bool { // on timeout, ask the owner
			sh, _ = o.shardOf(bot, int(key.Index)) // the shard existed a moment ago
			isRenewed = sh.Sessions > sessions && !sh.AwaitsRepair
			return isRenewed
		})
		cancel()
		rep, _ := status.OwnerReport(o.Node.Reports(ctx), sh.Owner.ID, bot, key)
		if rep.Fatal != "" || rep.Refused != "" || isRenewed {
			return
		}
	}
}

// successionTimeout bounds the wait for a new session to take over: it has to receive its guilds, and is then
// compared with the current session for some seconds.
const successionTimeout = 40 * time.Second

// canOverlap reports whether a shard's session can continue until a new one takes over, which needs it to be connected.
func (o *Ops) canOverlap(ctx context.Context, bot string, key fsm.ShardKey) bool {
	return o.shardNow(ctx, bot, key).State == "ready"
}

// succeedSession announces a successor for a shard's session, and returns the shard's session count. If
// Discord has refused a successor, announcing again retries it at once.
func (o *Ops) succeedSession(ctx context.Context, bot string, key fsm.ShardKey) (sessions uint64, err error) {
	for {
		sh, err := o.shardOf(bot, int(key.Index))
		if err == nil {
			err = o.renewable(bot, sh.Shard, true)
		}
		if err != nil {
			return 0, err
		}
		err = o.announce(ctx, fsm.Succession{Bot: bot, Total: key.Layout, Shards: []uint32{key.Index}, On: true})
		if !errors.Is(err, replica.ErrConflict) { // on conflict with another announcement, retry
			return sh.Sessions, err
		}
	}
}

// announce proposes a succession at the bot's current revision.
func (o *Ops) announce(ctx context.Context, c fsm.Succession) error {
	_, err := o.State.Change(ctx, func(s *fsm.State) (fsm.Command, error) {
		cmd := c
		if b := s.Bot(c.Bot); b != nil {
			cmd.Rev = b.SuccessionRev
		}
		return &cmd, nil
	})
	return err
}

// endSession ends a shard's session, and returns the shard's session count. A shard without a session
// is granted to its owner again, which restarts the owner's attempts.
func (o *Ops) endSession(ctx context.Context, bot string, key fsm.ShardKey) (sessions uint64, err error) {
	for {
		sh, err := o.shardOf(bot, int(key.Index))
		if err == nil {
			err = o.renewable(bot, sh.Shard, false)
		}
		if err != nil {
			return 0, err
		}
		res, err := o.State.Change(ctx, func(s *fsm.State) (fsm.Command, error) {
			if sh.SID == "" {
				return &fsm.Grant{
					Bot: bot, Shard: key, Epoch: sh.Epoch, To: sh.Owner, From: sh.Owner, Why: fsm.WhyNormal,
				}, nil
			}
			return &fsm.Lost{
				Bot: bot, Shard: key, Epoch: sh.Epoch, SID: sh.SID, Session: s.SessionNumber(&sh.Shard), Planned: true,
			}, nil
		})
		if res.Code != fsm.Fenced {
			return sh.Sessions, err
		}
		if err := o.awaitEpoch(ctx, bot, key, res.Epoch); err != nil {
			return 0, err
		}
	}
}
