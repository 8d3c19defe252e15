package shardops

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/node/status"
)

// Timeouts of the commands that disconnect and connect shards.
const (
	// dropTimeout bounds the wait for the old owner to confirm that it has closed its connection. An owner that doesn't
	// answer can commit nothing anyway, since its epoch is over.
	dropTimeout = 2 * time.Second
	// readyTimeout bounds the wait for a shard that was connected to be ready.
	readyTimeout = 20 * time.Second
	// pollEvery is how often the other nodes are polled meanwhile.
	pollEvery = 20 * time.Millisecond
)

// record is what the state has of a shard and of its bot.
type record struct {
	fsm.Shard
	known  bool // there is such a shard
	layout uint32
	manual bool   // the bot's shards are connected by hand
	self   []byte // the bot's account at Discord
}

// shardOf reads a shard's record.
func (o *Ops) shardOf(bot string, index int) (r record, err error) {
	_, err = o.State.Bot(bot, func(b *fsm.Bot) {
		r = record{layout: b.Layout, manual: b.Config.Shards == "manual", self: b.Cache().Self()}
		r.Shard, r.known = b.Shard(fsm.ShardKey{Layout: b.Layout, Index: uint32(index)})
		if !r.known {
			r.Epoch = b.FirstEpoch()
		}
	})
	return r, err
}

// DisconnectShard implements admin.Sessions.
func (o *Ops) DisconnectShard(ctx context.Context, bot string, index int, drain time.Duration) (api.Resume, error) {
	key, err := KeyOf(o.State, bot, index)
	if err != nil {
		return api.Resume{}, err
	}
	owner, err := o.park(ctx, bot, key)
	if err != nil {
		return api.Resume{}, err
	}
	o.awaitDrop(ctx, bot, key, owner)
	o.awaitDrained(ctx, bot, key, drain)
	out := o.resumeOf(bot, key)
	o.Log.Info("shard is disconnected", zap.String("bot", bot), zap.Uint32("shard", key.Index),
		zap.Int64("seq", out.Seq), zap.Int("undone", out.Undone))
	return out, nil
}

// park marks a shard as disconnected by an operator, which leaves it without an owner. It returns the previous owner.
func (o *Ops) park(ctx context.Context, bot string, key fsm.ShardKey) (owner fsm.NodeRef, err error) {
	for {
		sh, err := o.shardOf(bot, int(key.Index))
		if err != nil || sh.Parked {
			return owner, err
		}
		owner = sh.Owner
		res, err := o.State.Command(ctx, &fsm.Disconnect{Bot: bot, Shard: key, Epoch: sh.Epoch})
		if err != nil && res.Code != fsm.Fenced {
			return owner, err
		}
		if err := o.awaitEpoch(ctx, bot, key, res.Epoch); err != nil {
			return owner, err
		}
	}
}

// awaitEpoch waits until this node has applied a shard's epoch. The leader's answer to a command shows only that the
// leader has applied it.
func (o *Ops) awaitEpoch(ctx context.Context, bot string, key fsm.ShardKey, epoch uint64) error {
	gone := false
	err := o.State.Await(ctx, func(s *fsm.State) bool {
		b := s.Bot(bot)
		gone = b == nil
		if gone {
			return true
		}
		sh, known := b.Shard(fsm.ShardKey{Layout: b.Layout, Index: key.Index})
		return known && sh.Epoch >= epoch
	})
	switch {
	case gone:
		return errs.ErrUnknownBot
	case err != nil:
		return fmt.Errorf("%w: timed out waiting for this node to apply the change", errs.ErrUnknownOutcome)
	}
	return nil
}

// awaitDrop waits until the previous owner has closed its connection.
func (o *Ops) awaitDrop(ctx context.Context, bot string, key fsm.ShardKey, owner fsm.NodeRef) {
	up := false
	o.State.View(func(s *fsm.State) { up = s.IsUp(owner) })
	if !up {
		return // its sockets closed with the process
	}
	ctx, cancel := context.WithTimeout(ctx, dropTimeout)
	defer cancel()
	_ = pause.Poll(ctx, pollEvery, func() bool { // on timeout, the owner is fenced anyway
		reports := o.Node.Reports(ctx)
		if _, answers := reports[owner.ID]; !answers {
			return false
		}
		_, has := status.OwnerReport(reports, owner.ID, bot, key)
		return !has
	})
}

// awaitDrained waits until no event of a shard waits for a handler.
func (o *Ops) awaitDrained(ctx context.Context, bot string, key fsm.ShardKey, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	_ = o.State.Await(ctx, func(s *fsm.State) bool { // on timeout, the answer lists the unhandled events
		b := s.Bot(bot)
		if b == nil {
			return true
		}
		sh, ok := b.Shard(key)
		if !ok {
			return true
		}
		return sh.PendingCount() == 0 && !b.Arriving(key)
	})
}

// maxUndoneListed bounds the unhandled events that the answer lists.
const maxUndoneListed = 20

// resumeOf describes a parked shard's session.
func (o *Ops) resumeOf(bot string, key fsm.ShardKey) api.Resume {
	out := api.Resume{
		Schema: 1, ClusterID: o.ClusterID(), Bot: bot, UserID: o.Bots.UserID(bot), Shard: int(key.Index),
		Total: int(key.Layout), At: time.Now().UTC(),
	}
	o.State.View(func(s *fsm.State) {
		b := s.Bot(bot)
		if b == nil { // the bot was removed meanwhile, and its session with it
			return
		}
		sh, _ := b.Shard(key)
		out.SessionID = sh.SID
		out.ResumeURL = sh.URL
		out.Seq = sh.C
		out.Guilds = b.Cache().GuildCount(int(key.Index), int(key.Layout))
		out.Intents = cmp.Or(sh.Intents, b.Config.Intents)
		out.User = bytes.Clone(b.Cache().Self())
		out.Undone = sh.PendingCount()
		for e := range b.PendingEntries() {
			if e.Shard != key || len(out.UndoneEvents) == maxUndoneListed {
				continue
			}
			u := api.UndoneEvent{Pos: e.Pos, Seq: e.S, Type: e.Type, Handlers: e.Handlers}
			if e.Guild != 0 {
				u.Guild = e.Guild.String()
			}
			out.UndoneEvents = append(out.UndoneEvents, u)
		}
	})
	return out
}
