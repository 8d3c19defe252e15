package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/proxy"
	"github.com/botnode/botnode/replica"
)

// programsView implements admin.Programs.
type programsView struct{ n *Node }

// own returns this node's description of a bot, or nil.
func (v programsView) own(bot string) *Bot {
	if i := slices.IndexFunc(v.n.o.Bots, func(b *Bot) bool { return b.Name == bot }); i >= 0 {
		return v.n.o.Bots[i]
	}
	return nil
}

// Program implements admin.Programs.
func (v programsView) Program(bot string) (p api.Program) {
	if own := v.own(bot); own != nil && own.InGo && !own.HasWorker {
		_, _ = v.n.Bot(bot, func(b *fsm.Bot) { p.InGo = !hasWorker(b) }) // a bot that is gone has no program
	}
	return p
}

func hasWorker(b *fsm.Bot) bool {
	_, hasRun := b.Consumer(fsm.WorkerConsumer)
	return hasRun || len(b.WorkerNodes()) > 0 || b.Files.Rev+b.Releases.Rev > 0
}

// MeetRequirements implements admin.Programs.
func (v programsView) MeetRequirements(ctx context.Context, bot string) error {
	own := v.own(bot)
	if own == nil {
		return replica.ErrUnknownBot
	}
	err := v.n.intents[bot].Add(ctx, discord.Intents(own.Seed.Intents), own.Seed.Caches)
	if errors.Is(err, proxy.ErrIntentRefused) {
		return fmt.Errorf("%w: %w", errs.ErrRefused, err)
	}
	return err
}
