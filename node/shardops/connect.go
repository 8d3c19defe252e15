package shardops

import (
	"context"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/node/status"
)

// ConnectShard implements admin.Sessions.
func (o *Ops) ConnectShard(ctx context.Context, bot string, index int, req admin.ConnectRequest) (admin.Shard, error) {
	if err := o.connectable(bot, req.Resume); err != nil {
		return admin.Shard{}, err
	}
	if req.To != "" {
		if err := o.Node.Known(req.To); err != nil {
			return admin.Shard{}, err
		}
	}
	key, err := o.connect(ctx, bot, index, req)
	if err != nil || req.Check {
		return admin.Shard{}, err
	}
	out := o.awaitReady(ctx, bot, key)
	o.Log.Info("shard is connected by hand", zap.String("bot", bot), zap.Uint32("shard", key.Index),
		zap.String("owner", out.Owner), zap.String("state", out.State), zap.Int64("seq", out.Seq))
	return out, nil
}

// connectable refuses a session of another account.
func (o *Ops) connectable(bot string, r *admin.Resume) error {
	if r == nil {
		return nil
	}
	if id := o.Bots.UserID(bot); id != "" && r.UserID != "" && id != r.UserID {
		return admin.WithHint(fmt.Errorf("%w: the session is of the account %s, this node's token of %s", admin.ErrRefused, r.UserID, id),
			"start the nodes with the token of the bot whose session it is")
	}
	return nil
}

// connect connects a shard, and returns its key.
func (o *Ops) connect(ctx context.Context, bot string, index int, req admin.ConnectRequest) (key fsm.ShardKey, err error) {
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
			self := []fsm.Imported{{Type: discord.EventReady, Raw: slices.Concat([]byte(`{"user":`), req.Resume.User, []byte("}"))}}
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

// unconnected returns a shard that may be connected: parked, or not known yet.
func (o *Ops) unconnected(bot string, index, of int) (record, fsm.ShardKey, error) {
	sh, err := o.shardOf(bot, index)
	key := fsm.ShardKey{Layout: sh.layout, Index: uint32(index)}
	switch {
	case err != nil:
	case sh.layout == 0 && !sh.manual:
		err = admin.WithHint(fmt.Errorf("%w: the shard count of bot %s is not known yet", admin.ErrNotReady, bot), "`botnode status` says what it waits for")
	case sh.layout == 0 && of == 0:
		err = admin.WithHint(fmt.Errorf("%w: how many shards has bot %s in all?", admin.ErrBadRequest, bot), fmt.Sprintf("`botnode shard connect %d --of N`", index))
	case sh.layout == 0:
		key.Layout = uint32(of)
	case of != 0 && uint32(of) != sh.layout:
		err = admin.WithHint(fmt.Errorf("%w: bot %s has %d shards in all here, not %d", admin.ErrRefused, bot, sh.layout, of),
			"a session goes on under the shard count that it began with: start the other cluster with the same")
	}
	switch {
	case err != nil:
	case key.Index >= key.Layout:
		err = admin.WithHint(fmt.Errorf("%w: %d of %d", admin.ErrUnknownShard, index, key.Layout), "shards are counted from 0")
	case sh.known && !sh.Parked:
		err = admin.WithHint(fmt.Errorf("%w: shard %d is connected", admin.ErrRefused, index),
			fmt.Sprintf("`botnode shard move %d --to ID` moves it, `botnode shard disconnect %d` disconnects it", index, index))
	}
	return sh, key, err
}

func (o *Ops) connectCommand(bot string, key fsm.ShardKey, sh fsm.Shard, req admin.ConnectRequest) (*fsm.Connect, error) {
	cmd := &fsm.Connect{Bot: bot, Shard: key, Epoch: sh.Epoch, At: time.Now().UnixMilli()}
	if r := req.Resume; r != nil {
		if sh.SID == r.SessionID && r.Seq < sh.C {
			return nil, admin.WithHint(fmt.Errorf("%w: the resume information ends at event %d, this cluster has that session up to %d", admin.ErrRefused, r.Seq, sh.C),
				fmt.Sprintf("`botnode shard connect %d` goes on from here", key.Index))
		}
		cmd.SID, cmd.URL, cmd.C, cmd.Guilds = r.SessionID, r.ResumeURL, r.Seq, int64(r.Guilds)
	}
	if req.To == "" {
		return cmd, nil
	}
	err := admin.WithHint(fmt.Errorf("%w: node %s is not up, or is draining", admin.ErrRefused, req.To), "`botnode node list` shows the nodes")
	o.State.View(func(s *fsm.State) {
		if to, ok := s.Node(req.To); ok && to.Up && !to.Draining {
			cmd.To, err = fsm.NodeRef{ID: req.To, Inc: to.Inc}, nil
		}
	})
	return cmd, err
}

// awaitReady waits up to readyTime until a shard is ready or Discord refuses it, and returns its
// status.
func (o *Ops) awaitReady(ctx context.Context, bot string, key fsm.ShardKey) (out admin.Shard) {
	ctx, cancel := context.WithTimeout(ctx, readyTime)
	defer cancel()
	_ = pause.Asking(ctx, askEvery, func() bool { // on timeout, the answer shows the shard's state
		out = o.shardNow(ctx, bot, key)
		return out.State == "ready" || out.State == "refused"
	})
	return out
}

// shardNow returns a shard as the status shows it.
func (o *Ops) shardNow(ctx context.Context, bot string, key fsm.ShardKey) (out admin.Shard) {
	reports := o.Node.Reports(ctx)
	o.State.View(func(s *fsm.State) {
		_, shards := status.Bot(s.Bot(bot), reports, s)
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
		size, count := 0, 0
		for count < len(evs) && (count == 0 || size+len(evs[count].Raw) <= importBatch) {
			size += len(evs[count].Raw)
			count++
		}
		batch := evs[:count]
		res, err := o.State.Command(ctx, &fsm.Import{Bot: bot, Shard: key, Epoch: epoch, Evs: batch})
		if err != nil {
			if res.Code == fsm.Fenced {
				err = fmt.Errorf("%w: the shard was connected meanwhile", admin.ErrRefused)
			}
			return err
		}
		evs = evs[count:]
	}
	return nil
}
