package bots

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
)

var _ admin.Bots = (*Bots)(nil)

// Names returns the names of the bots in this node's settings.
func (a *Bots) Names() (out []string) {
	for _, b := range a.all {
		out = append(out, b.Name)
	}
	return out
}

// RemoveBot implements admin.Bots.
func (a *Bots) RemoveBot(ctx context.Context, bot string) error {
	if err := a.catchUp(ctx); err != nil {
		return err
	}
	var cmd *fsm.RemoveBot
	var err error
	a.o.State.View(func(s *fsm.State) { cmd, err = removal(s, bot) })
	if cmd == nil {
		return err
	}
	// A conflict isn't retried: the name may belong to a new bot by now.
	if _, err := a.o.State.Command(ctx, cmd); err != nil {
		return err
	}
	a.o.Log.Info("bot removed, with all its data", zap.String("bot", bot))
	return a.o.State.Await(ctx, func(s *fsm.State) bool {
		b := s.Bot(bot)
		return b == nil || b.ConfigRev > cmd.Rev
	})
}

// removal returns the command that removes a bot, or nil if it is removed already or can't be.
func removal(s *fsm.State, bot string) (*fsm.RemoveBot, error) {
	b := s.Bot(bot)
	switch {
	case s.Removed(bot):
		return nil, nil
	case b == nil:
		return nil, errs.WithHint(fmt.Errorf("%w: %s", errs.ErrUnknownBot, bot), "`botnode status` shows the bots")
	}
	return &fsm.RemoveBot{Bot: bot, Rev: b.ConfigRev}, nil
}

// AddBot implements admin.Bots.
func (a *Bots) AddBot(ctx context.Context, bot string) error {
	b := a.named[bot]
	if b == nil {
		return errs.WithHint(fmt.Errorf("%w in this node's settings: %s", errs.ErrUnknownBot, bot),
			"add the bot to `bots:` on every node, and restart the nodes; this node's bots: "+
				strings.Join(a.Names(), ", "))
	}
	seed, err := json.Marshal(b.Seed)
	if err != nil {
		return err
	}
	if err := a.catchUp(ctx); err != nil {
		return err
	}
	cmd := &fsm.Configure{Bot: bot, Config: seed}
	exists := false
	a.o.State.View(func(s *fsm.State) {
		cmd.Rev = s.AddRev(bot)
		exists = s.Bot(bot) != nil
	})
	if exists {
		return nil
	}
	if err := a.NeedToken(bot); err != nil {
		return err
	}
	if _, err := a.o.State.Command(ctx, cmd); err != nil {
		return err
	}
	a.o.Log.Info("bot added", zap.String("bot", bot))
	return a.o.State.Sync(ctx)
}

// NeedToken refuses to bring back a removed bot that this node would run without a token. Such a node
// doesn't register, and so runs none of its other bots either.
func (a *Bots) NeedToken(bot string) error {
	if b := a.named[bot]; b == nil || b.TokenNow() != "" {
		return nil
	}
	err := fmt.Errorf("%w: bot %s was removed, and can't be brought back without its Discord token; "+
		"nothing was changed", errs.ErrRefused, bot)
	return errs.WithHint(err, "run `botnode bot-token set --bot "+bot+"` first, or give each node the bot's token")
}

// catchUp makes sure that this node knows which bots the cluster has.
func (a *Bots) catchUp(ctx context.Context) error {
	if !a.o.State.Member() {
		return errs.ErrNotInCluster
	}
	if err := a.o.State.AwaitLeader(ctx); err != nil {
		return err
	}
	return a.o.State.Sync(ctx)
}

func (b *Bot) removed() (yes bool) {
	b.bots.o.State.View(func(s *fsm.State) { yes = s.Removed(b.Name) })
	return yes
}

// UnlessRemoved runs f until ctx ends or the bot is removed, and again whenever the bot is added.
func (b *Bot) UnlessRemoved(ctx context.Context, f func(context.Context)) {
	for ctx.Err() == nil && pause.Poll(ctx, configPollEvery, func() bool { return !b.removed() }) == nil {
		there, cancel := context.WithCancel(ctx)
		done := make(chan struct{})
		go func() {
			defer close(done)
			f(there)
		}()
		_ = pause.Poll(ctx, configPollEvery, b.removed) // the loop checks ctx
		cancel()
		<-done
	}
}
