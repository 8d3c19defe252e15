package shardops

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/replica"
)

// targetTimeout bounds how long a move waits for its target to be up: a node that has just joined
// registers only after it has caught up.
const targetTimeout = 8 * time.Second

// perShard is the time that a move gets for each shard, on top of replica.Timeout.
const perShard = 250 * time.Millisecond

// MoveShard implements admin.Placer.
func (o *Ops) MoveShard(ctx context.Context, bot string, index int, to string) error {
	key, err := KeyOf(o.State, bot, index)
	if err != nil {
		return err
	}
	return o.pin(ctx, pinRequest{bot: bot, shards: []fsm.ShardKey{key}, to: to, why: fsm.WhyHandoff})
}

// Takeover implements admin.Placer.
func (o *Ops) Takeover(ctx context.Context, bot, to string) error {
	shards, err := o.shardsOf(ctx, bot)
	if err != nil {
		return err
	}
	if len(shards) == 0 {
		return refusedTarget(to, errAllParked)
	}
	return o.pin(ctx, pinRequest{bot: bot, shards: shards, to: to, why: fsm.WhyTakeover})
}

// shardsOf returns a bot's shards that aren't parked. It waits up to targetTimeout for the shard count.
func (o *Ops) shardsOf(ctx context.Context, bot string) (shards []fsm.ShardKey, err error) {
	ctx, cancel := context.WithTimeout(ctx, targetTimeout)
	defer cancel()
	unknown := false
	waited := o.State.Await(ctx, func(s *fsm.State) bool {
		b := s.Bot(bot)
		unknown = b == nil
		if unknown {
			return true
		}
		for _, sh := range b.Shards() {
			if !sh.Parked {
				shards = append(shards, sh.Key)
			}
		}
		return b.Layout > 0
	})
	switch {
	case unknown:
		return nil, errs.ErrUnknownBot
	case waited != nil:
		return nil, fmt.Errorf("%w: the bot's shard count is not known yet", errs.ErrNotReady)
	}
	return shards, nil
}

// pinRequest is an operator's request to pin or unpin shards.
type pinRequest struct {
	bot    string
	shards []fsm.ShardKey // keys in the current layout
	to     string         // "" to take the pins away
	why    fsm.Why
	// refusedBefore is the bot's count of refused moves when the request began.
	refusedBefore uint64
}

// command returns the request as an fsm.Pin.
func (p *pinRequest) command(s *fsm.State) fsm.Command {
	c := &fsm.Pin{Bot: p.bot, To: p.to, Why: p.why}
	if b := s.Bot(p.bot); b != nil {
		c.Rev = b.PinRev
		c.Layout = b.Layout
	}
	for _, k := range p.shards {
		c.Shards = append(c.Shards, k.Index)
	}
	return c
}

// pin has the leader move shards to a node and keep them there, and returns
// when that node has them.
func (o *Ops) pin(ctx context.Context, p pinRequest) error {
	if p.to != "" {
		if err := o.Node.CheckMember(p.to); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, replica.Timeout+time.Duration(len(p.shards))*perShard)
	defer cancel()
	if err := o.State.AwaitLeader(ctx); err != nil {
		return err
	}
	o.State.View(func(s *fsm.State) { p.refusedBefore = p.refusedMoves(s).Count })
	if p.why == fsm.WhyTakeover { // it concerns the worker too, even if the shards' pins are as wanted
		if err := o.proposePin(ctx, &p); err != nil {
			return err
		}
	}
	for ctx.Err() == nil {
		var pinned, moved bool
		var refusal error
		o.State.View(func(s *fsm.State) {
			pinned, moved = p.done(s)
			refusal = p.refusal(s)
		})
		switch {
		case refusal != nil:
			return refusal
		case !pinned:
			if err := o.proposePin(ctx, &p); err != nil {
				return err
			}
		case p.to == "":
			return nil
		case moved:
			return o.awaitResumed(ctx, &p)
		default:
			_ = o.State.Await(ctx, func(s *fsm.State) bool { // or ctx has ended
				pinned, moved := p.done(s)
				return moved || !pinned
			})
		}
	}
	return errs.WithHint(fmt.Errorf("%w: not all shards have moved to node %s yet", errs.ErrUnknownOutcome, p.to),
		"the remaining shards move as soon as they can: see `botnode shard list`; "+
			"to cancel the move, repeat the command with --release instead of --to")
}

// proposePin proposes the pin once its node can take it.
func (o *Ops) proposePin(ctx context.Context, p *pinRequest) error {
	if p.to != "" {
		if err := o.awaitTarget(ctx, p); err != nil {
			return err
		}
	}
	var cmd fsm.Command
	o.State.View(func(s *fsm.State) { cmd = p.command(s) })
	_, err := o.State.Command(ctx, cmd)
	if errors.Is(err, errs.ErrConflict) {
		return nil // the pins changed concurrently: the caller retries
	}
	if err != nil {
		return err
	}
	applied, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_ = o.State.Await(applied, func(s *fsm.State) bool { // on timeout, the caller proposes again
		pinned, _ := p.done(s)
		return pinned
	})
	return nil
}

// done reports whether all shards of the request are pinned as wanted, and whether the target node has them.
func (p *pinRequest) done(s *fsm.State) (pinned, moved bool) {
	pinned = true
	moved = true
	b := s.Bot(p.bot)
	if b == nil {
		return pinned, moved
	}
	for _, k := range p.shards {
		sh, _ := b.Shard(k)
		pinned = pinned && sh.Pin == p.to
		moved = moved && sh.Owner.ID == p.to && s.IsUp(sh.Owner)
	}
	return pinned, moved
}

var (
	errNotUp     = errors.New("is not up")
	errDraining  = errors.New("is draining")
	errNoDiscord = errors.New("has lost Discord")
	errOutdated  = errors.New("is outdated")
	errNoRoom    = errors.New("has no room for that many shards")
	errParked    = errors.New("the shard is disconnected")
	errAllParked = errors.New("all shards are disconnected")
)

// checkTarget returns why the target can't take the shards now, or nil.
func (o *Ops) checkTarget(p *pinRequest) (err error) {
	o.State.View(func(s *fsm.State) {
		node, ok := s.Node(p.to)
		others := 0
		for _, name := range s.BotNames() {
			b := s.Bot(name)
			for _, sh := range b.Shards() {
				asked := name == p.bot && slices.Contains(p.shards, sh.Key)
				if sh.Owner.ID == p.to && !asked {
					others++
				}
				if asked && sh.Parked {
					err = errParked
				}
			}
		}
		if err != nil {
			return
		}
		switch {
		case !ok || !node.Up:
			err = errNotUp
		case node.Draining:
			err = errDraining
		case node.Outdated:
			err = errOutdated
		case node.LacksDiscord && len(s.NodesWithDiscord()) > 0:
			err = errNoDiscord
		case node.MaxShards > 0 && others+len(p.shards) > int(node.MaxShards):
			err = errNoRoom
		}
	})
	return err
}

// awaitTarget waits up to targetTimeout for the target to be up.
func (o *Ops) awaitTarget(ctx context.Context, p *pinRequest) error {
	limit, cancel := context.WithTimeout(ctx, targetTimeout)
	defer cancel()
	for {
		changed := o.State.Changed()
		err := o.checkTarget(p)
		if errors.Is(err, errNotUp) && !o.Node.Dead(p.to) {
			select {
			case <-changed:
				continue
			case <-time.After(200 * time.Millisecond): // gossip may have declared the target dead
				continue
			case <-limit.Done():
			}
		}
		return refusedTarget(p.to, err)
	}
}

// refusedTarget turns an error of checkTarget into a refusal with a hint.
func refusedTarget(id string, err error) error {
	refuse := func(hint string) error {
		return errs.WithHint(fmt.Errorf("%w: %s %w", errs.ErrRefused, id, err), hint)
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errNotUp):
		return refuse("start the node; `botnode node list` shows which nodes are up")
	case errors.Is(err, errDraining):
		return refuse("run `botnode undrain " + id + "` first")
	case errors.Is(err, errOutdated):
		return refuse("run `botnode restart` in the bot's folder first")
	case errors.Is(err, errNoDiscord):
		return refuse("the node gets shards again when Discord has answered it for a while: see `botnode status`")
	case errors.Is(err, errNoRoom):
		return refuse("restart the node with a larger --max-shards, or move other shards away first")
	}
	return errs.WithHint(fmt.Errorf("%w: %w", errs.ErrRefused, err),
		"to connect shard N on node "+id+", run `botnode shard connect N --to "+id+"`")
}
