package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/proxy"
	"github.com/botnode/botnode/replica"
)

// programsView implements admin.Programs and admin.Builds.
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
		v.n.View(func(s *fsm.State) {
			if b := s.Bot(bot); b != nil { // a bot that is gone has no program
				p.InGo = !hasWorker(b)
				p.Timers = &api.ProgramTimers{Stranded: strandedTimers(s, b, own.Timers)}
			}
		})
	}
	return p
}

// strandedTimers counts a bot's pending timers whose function isn't among some, by function.
func strandedTimers(s *fsm.State, b *fsm.Bot, functions []string) map[string]int {
	counts := map[string]int{}
	for function, pending := range s.TimerFunctions(b) {
		if !slices.Contains(functions, function) {
			counts[function] = pending.Waiting
		}
	}
	return counts
}

// MarkOutdated implements admin.Builds.
func (v programsView) MarkOutdated(ctx context.Context, id string, on bool) error {
	if err := v.n.peers.CheckMember(id); err != nil {
		return err
	}
	_, err := v.n.Command(ctx, &fsm.MarkOutdated{ID: id, On: on})
	return err
}

// NewErrors implements admin.Builds.
func (v programsView) NewErrors(bot string, trial time.Duration, served []string) []api.NewError {
	return v.n.errorList.NewErrors(bot, time.Now().Add(-trial), served)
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
