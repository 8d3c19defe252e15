package intents

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/proxy"
)

const (
	// flagsTimeout bounds the request for the application's flags.
	flagsTimeout = 5 * time.Second
	// refusedFor is how long the gateway's refusal is remembered. Each attempt costs one of the day's session starts,
	// and a refused worker is started again and again.
	refusedFor = 10 * time.Minute
)

// refusal is the error for privileged intents that the bot may not have.
func refusal(intents discord.Intents) error {
	return fmt.Errorf("%w: %v: enable %s on the Bot page of Discord's developer portal",
		proxy.ErrIntentRefused, intents, intents.Switches())
}

// denied returns those of the intents that Discord is known to refuse. It costs no session start.
func (f *Follower) denied(ctx context.Context, intents discord.Intents) discord.Intents {
	if intents&discord.IntentsPrivileged == 0 {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, flagsTimeout)
	defer cancel()
	denied, err := f.Denied(ctx)
	if err != nil {
		f.Log.Info("can't check which privileged intents are enabled for the application; "+
			"requesting the intents anyway", zap.Error(err))
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.refusedAt) < refusedFor && intents.Has(f.refused) {
		denied |= f.refused
	}
	return intents & denied
}

// remember notes that the gateway has refused at least one of the intents.
func (f *Follower) remember(intents discord.Intents) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.refused = intents
	f.refusedAt = time.Now()
}

// gatewayRefuses reports whether a shard's last attempt at a new session was closed for its intents.
func (f *Follower) gatewayRefuses(ctx context.Context) bool {
	// A report gives the reason as a text that begins with the close code.
	code := strconv.Itoa(int(discord.CloseDisallowedIntents)) + " "
	for _, report := range f.Reports(ctx) {
		for _, sh := range report.Shards {
			closedForIntents := strings.HasPrefix(sh.Fatal, code) || strings.HasPrefix(sh.Refused, code)
			if sh.Bot == f.Bot && closedForIntents {
				return true
			}
		}
	}
	return false
}

// withdraw takes intents out of the configuration again, and calls off the new sessions (successors) that the leader
// has announced for them.
func (f *Follower) withdraw(ctx context.Context, added discord.Intents) error {
	if added == 0 {
		return nil
	}
	err := f.change(ctx, func(_ *fsm.Bot, c *fsm.Config) bool {
		c.Intents &^= uint64(added)
		return true
	})
	if err != nil {
		return err
	}
	_, err = f.State.Change(ctx, f.cancelSuccessions)
	if errors.Is(err, errUnchanged) {
		return nil
	}
	return err
}

// cancelSuccessions makes the command that calls off the successors of sessions which have the configured intents, and
// so needn't be replaced.
func (f *Follower) cancelSuccessions(s *fsm.State) (fsm.Command, error) {
	b := s.Bot(f.Bot)
	if b == nil {
		return nil, errUnchanged
	}
	cmd := &fsm.Succession{Bot: f.Bot, Rev: b.SuccessionRev, Total: b.Layout}
	for _, sh := range b.Shards() {
		if sh.IsRenewing() && sh.Key.Layout == b.Layout && sh.Intents == b.Config.Intents {
			cmd.Shards = append(cmd.Shards, sh.Key.Index)
		}
	}
	if len(cmd.Shards) == 0 {
		return nil, errUnchanged
	}
	return cmd, nil
}
