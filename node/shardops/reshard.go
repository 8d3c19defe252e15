package shardops

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/replica"
	"github.com/botnode/botnode/shard/protocol"
)

// Reshard implements admin.Sessions.
func (o *Ops) Reshard(ctx context.Context, bot string, req api.ReshardRequest) (api.Reshard, error) {
	for {
		out, done, err := o.reshardPlan(bot, req)
		if err != nil || done || req.DryRun {
			return out, err
		}
		err = o.announce(ctx, fsm.Succession{Bot: bot, Total: uint32(out.To), On: !req.Abort})
		if errors.Is(err, replica.ErrConflict) {
			continue // another announcement came first: retry
		}
		if err == nil {
			o.Log.Info("changing the shard count at an operator's request", zap.String("bot", bot))
		}
		return out, err
	}
}

// reshardPlan returns what a change of the shard count takes, or why it is refused. done means that it
// is already under way or complete.
func (o *Ops) reshardPlan(bot string, req api.ReshardRequest) (out api.Reshard, done bool, err error) {
	refused := func(hint, format string, args ...any) {
		err = errs.WithHint(fmt.Errorf("%w: "+format, append([]any{errs.ErrRefused}, args...)...), hint)
	}
	o.State.View(func(s *fsm.State) {
		b := s.Bot(bot)
		if b == nil {
			err = errs.ErrUnknownBot
			return
		}
		out = growthOf(b, req.To)
		switch {
		case req.Abort && b.Next == 0:
			refused("", "bot %s is not resharding", bot)
		case req.Abort:
			out.To = int(b.Next)
		case req.To == int(b.Layout) && b.Next == 0, req.To == int(b.Next):
			done = true
		case !isValidTotal(req.To, b.Layout):
			next := protocol.NextLayout(int(b.Layout), b.Budget.MaxConcurrency)
			refused(fmt.Sprintf("use a valid count, such as `botnode reshard --to %d`", next),
				"the new shard count must be a multiple of the current one, %d", b.Layout)
		case b.Budget.Limit > 0 && out.Starts > out.Left:
			refused(
				"wait until Discord resets the daily limit on session starts, or lower the `identify_reserve` setting",
				"%d session starts are needed, but only %d are left today, "+
					"not counting those reserved by identify_reserve", out.Starts, out.Left)
		}
	})
	return out, done, err
}

// isValidTotal reports whether a bot with layout shards can grow to total shards. A layout of 0 is not known yet.
func isValidTotal(total int, layout uint32) bool {
	if total <= 0 || total > fsm.MaxShards {
		return false
	}
	return layout == 0 || total%int(layout) == 0
}

// growthOf estimates a bot's progress toward a shard count. Each current shard hands its guilds to its new shards one
// at a time. The session of each new shard is first compared with the current shard's for a little over twice
// Timing.Apart.
func growthOf(b *fsm.Bot, to int) api.Reshard {
	t := protocol.DefaultTiming()
	out := api.Reshard{
		Bot: b.Name, From: int(b.Layout), To: to, Left: max(0, b.Budget.Remaining-b.Config.IdentifyReserve),
	}
	if b.Next != 0 {
		out.To = int(b.Next)
		out.Done = b.Grown()
	} else {
		out.VoiceCalls = protocol.AllVoiceCalls(b)
	}
	out.Starts = max(0, out.To-out.Done)
	if b.Layout > 0 {
		rounds := (out.Starts + out.From - 1) / out.From
		starts := time.Duration(out.Starts/max(1, b.Budget.MaxConcurrency)) * t.Identify
		out.RestMS = max(starts, time.Duration(rounds)*(2*t.Apart+t.Identify/2)).Milliseconds()
	}
	return out
}
