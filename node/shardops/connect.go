package shardops

import (
	"context"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/node/status"
)

// ConnectShard implements admin.Sessions.
func (o *Ops) ConnectShard(ctx context.Context, bot string, index int, req api.ConnectRequest) (api.Shard, error) {
	if err := o.connectable(bot, req.Resume); err != nil {
		return api.Shard{}, err
	}
	if req.To != "" {
		if err := o.Node.CheckMember(req.To); err != nil {
			return api.Shard{}, err
		}
	}
	key, err := o.connect(ctx, bot, index, req)
	if err != nil || req.Check {
		return api.Shard{}, err
	}
	out := o.awaitReady(ctx, bot, key)
	o.Log.Info("shard connected manually", zap.String("bot", bot), zap.Uint32("shard", key.Index),
		zap.String("owner", out.Owner), zap.String("state", out.State), zap.Int64("seq", out.Seq))
	return out, nil
}

// connectable refuses a session of another account.
func (o *Ops) connectable(bot string, r *api.Resume) error {
	if r == nil {
		return nil
	}
	if id := o.Bots.UserID(bot); id != "" && r.UserID != "" && id != r.UserID {
		return errs.WithHint(
			fmt.Errorf("%w: the session belongs to account %s, but this node's token belongs to account %s",
				errs.ErrRefused, r.UserID, id),
			"start the nodes with the token of the bot that owns the session")
	}
	return nil
}

// connect connects a shard, and returns its key.
func (o *Ops) connect(
	ctx context.Context, bot string, index int, req api.ConnectRequest,
) (key fsm.ShardKey, err error) {
	for {
		sh, key, err := o.unconnected(bot, index, req.Of)
		if err != nil {
			return key, err
		}
		cmd, err := o.connectCommand(bot, key, sh.Shard, req)
		if err != nil || req.Check {
			return key, err
		}
		if req.Resume != nil && sh.self == nil && len(req.Resume.User) > 0 {
			self := []fsm.Imported{
				{Type: discord.EventReady, Raw: slices.Concat([]byte(`{"user":`), req.Resume.User, []byte("}"))},
			}
			if err := o.importEvents(ctx, bot, key, sh.Epoch, self); err != nil {
				return key, err
			}
		}
		res, err := o.State.Command(ctx, cmd)
		if res.Code != fsm.Fenced {
			if err == nil {
				err = o.awaitEpoch(ctx, bot, key, res.Epoch)
			}
			return key, err
		}
		if err := o.awaitEpoch(ctx, bot, key, res.Epoch); err != nil {
			return key, err
		}
	}
}

// unconnected returns a shard that may be connected: one that an operator has disconnected, or that the cluster doesn't
// know yet. of is the total number of shards that the operator has given, or 0.
func (o *Ops) unconnected(bot string, index, of int) (record, fsm.ShardKey, error) {
	sh, err := o.shardOf(bot, index)
	key := fsm.ShardKey{Layout: sh.layout, Index: uint32(index)}
	if err != nil {
		return sh, key, err
	}
	if err := sh.checkTotal(bot, index, of); err != nil {
		return sh, key, err
	}
	if sh.layout == 0 {
		key.Layout = uint32(of)
	}
	switch {
	case key.Index >= key.Layout:
		err = errs.WithHint(fmt.Errorf("%w: %d (the shard count is %d)", errs.ErrUnknownShard, index, key.Layout),
			"shard ids start at 0")
	case sh.known && !sh.Parked:
		err = errs.WithHint(fmt.Errorf("%w: shard %d is connected already", errs.ErrRefused, index),
			fmt.Sprintf("to move the shard, run `botnode shard move %d --to ID`. "+
				"To disconnect it, run `botnode shard disconnect %d`",
				index, index))
	}
	return sh, key, err
}

// checkTotal returns an error if the bot's number of shards is unknown, or differs from of, which the operator has
// given.
func (r *record) checkTotal(bot string, index, of int) error {
	switch {
	case r.layout == 0 && !r.manual:
		return errs.WithHint(fmt.Errorf("%w: the shard count of bot %s is not known yet", errs.ErrNotReady, bot),
			"`botnode status` shows the cause")
	case r.layout == 0 && of == 0:
		return errs.WithHint(fmt.Errorf("%w: the total shard count of bot %s is required", errs.ErrBadRequest, bot),
			fmt.Sprintf("pass the total with `botnode shard connect %d --of N`", index))
	case r.layout != 0 && of != 0 && uint32(of) != r.layout:
		return errs.WithHint(
			fmt.Errorf("%w: bot %s has %d shards in this cluster, not %d", errs.ErrRefused, bot, r.layout, of),
			"a session can't change its shard count: use the same count in both clusters")
	}
	return nil
}

func (o *Ops) connectCommand(
	bot string, key fsm.ShardKey, sh fsm.Shard, req api.ConnectRequest,
) (*fsm.Connect, error) {
	cmd := &fsm.Connect{Bot: bot, Shard: key, Epoch: sh.Epoch, At: time.Now().UnixMilli()}
	if r := req.Resume; r != nil {
		if sh.SID == r.SessionID && r.Seq < sh.C {
			return nil, errs.WithHint(
				fmt.Errorf(
					"%w: the resume data is out of date: it ends at event %d, but this cluster is already at event %d",
					errs.ErrRefused, r.Seq, sh.C),
				fmt.Sprintf("to resume from this cluster's last event, run `botnode shard connect %d`", key.Index))
		}
		cmd.SID = r.SessionID
		cmd.URL = r.ResumeURL
		cmd.C = r.Seq
		cmd.Guilds = int64(r.Guilds)
	}
	if req.To == "" {
		return cmd, nil
	}
	err := errs.WithHint(fmt.Errorf("%w: node %s is not up, or is draining", errs.ErrRefused, req.To),
		"`botnode node list` shows the nodes")
	o.State.View(func(s *fsm.State) {
		if to, ok := s.Node(req.To); ok && to.Up && !to.Draining {
			cmd.To = fsm.NodeRef{ID: req.To, Inc: to.Inc}
			err = nil
		}
	})
	return cmd, err
}

// awaitReady waits up to readyTimeout until a shard is ready or Discord refuses it, and returns its
// status.
func (o *Ops) awaitReady(ctx context.Context, bot string, key fsm.ShardKey) (out api.Shard) {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	_ = pause.Poll(ctx, pollEvery, func() bool { // on timeout, the answer shows the shard's state
		out = o.shardNow(ctx, bot, key)
		return out.State == "ready" || out.State == "refused"
	})
	return out
}

// shardNow returns a shard as the status shows it.
func (o *Ops) shardNow(ctx context.Context, bot string, key fsm.ShardKey) (out api.Shard) {
	reports := o.Node.Reports(ctx)
	o.State.View(func(s *fsm.State) {
		b := s.Bot(bot)
		if b == nil {
			return
		}
		_, shards := status.Bot(b, reports, s)
		for _, sh := range shards {
			if sh.ID == int(key.Index) && sh.Total == int(key.Layout) {
				out = sh
			}
		}
	})
	return out
}

// ImportShard implements admin.Sessions.
func (o *Ops) ImportShard(ctx context.Context, bot string, index, of int, evs []fsm.Imported) error {
	sh, key, err := o.unconnected(bot, index, of)
	if err != nil {
		return err
	}
	return o.importEvents(ctx, bot, key, sh.Epoch, evs)
}

// importBatch is the approximate size of an Import; an event is never split.
const importBatch = fsm.MaxBatch

// importEvents proposes events for the caches, in order.
func (o *Ops) importEvents(ctx context.Context, bot string, key fsm.ShardKey, epoch uint64, evs []fsm.Imported) error {
	for len(evs) > 0 {
		count := batchLength(evs)
		batch := evs[:count]
		res, err := o.State.Command(ctx, &fsm.Import{Bot: bot, Shard: key, Epoch: epoch, Evs: batch})
		if err != nil {
			if res.Code == fsm.Fenced {
				err = fmt.Errorf("%w: can't finish importing the shard's cache: "+
					"another request connected the shard in the meantime", errs.ErrRefused)
			}
			return err
		}
		evs = evs[count:]
	}
	return nil
}

// batchLength returns how many of the events go into the next Import. The first always does, however large it is.
func batchLength(evs []fsm.Imported) int {
	size := 0
	for i := range evs {
		size += len(evs[i].Raw)
		if i > 0 && size > importBatch {
			return i
		}
	}
	return len(evs)
}
