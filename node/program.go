package node

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/node/shardops"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/shard"
)

// This file has the methods that a bot's program uses outside of its handlers.

// Lock waits until this process holds a named lock of a bot.
func (n *Node) Lock(ctx context.Context, bot, name string) (*shard.Held, error) {
	if len(name) == 0 || len(name) > fsm.MaxKey {
		return nil, fmt.Errorf("%w: lock name must be 1 to %d bytes long", errs.ErrBadRequest, fsm.MaxKey)
	}
	return n.manager.Lock(ctx, bot, name)
}

// UnlessOutdated waits until this node isn't outdated, and then runs f. f's context ends if the node becomes outdated.
// Each majority has a node that isn't, so work that any node can do never needs an outdated one.
func (n *Node) UnlessOutdated(ctx context.Context, f func(context.Context) error) (err error) {
	ctx, end := context.WithCancel(ctx)
	defer end()
	n.While(ctx, func(s *fsm.State) bool { return !s.IsOutdated(n.o.ID) }, func(upToDate context.Context) {
		if result := f(upToDate); upToDate.Err() == nil {
			err = result
			end()
		}
	})
	return err
}

// Speak sends a payload on the gateway connection of the shard with this index, whichever node owns it.
// While the shard has no connection, or no room in its rate limit, it waits until ctx ends.
func (n *Node) Speak(ctx context.Context, bot string, index int, op discord.Opcode, data []byte) error {
	for {
		key, err := shardops.KeyOf(n.Replica, bot, index)
		if err != nil {
			return err
		}
		if err = n.manager.SendGateway(ctx, bot, key, op, data); err == nil {
			return nil
		}
		if pause.For(ctx, 50*time.Millisecond) != nil {
			return fmt.Errorf("shard %d: %w", index, err)
		}
	}
}

// Report proposes a command that isn't urgent, and so may wait to share the next entry of the log. It returns when the
// command is committed. After an error the outcome is unknown.
func (n *Node) Report(ctx context.Context, cmd fsm.Command) error {
	var raw []byte
	n.View(func(s *fsm.State) { raw = fsm.Encode(s.Generation, cmd) })
	done := make(chan error, 1)
	n.late.SubmitRider(raw, func(_ []byte, err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Logger returns the node's logger, for use by its programs.
func (n *Node) Logger() *zap.Logger { return n.log }

// REST returns a bot's transport for Discord's REST API, and the API's base URL.
func (n *Node) REST(bot string) (http.RoundTripper, string, error) {
	b := n.bots.Bot(bot)
	if b == nil {
		return nil, "", fmt.Errorf("unknown bot %q: this program doesn't define it", bot)
	}
	return b.Client()
}

// readEventsWait bounds ApplyReadEvents, for which a response waits.
const readEventsWait = time.Second

// ApplyReadEvents implements proxy.Backend.
func (n *Node) ApplyReadEvents(ctx context.Context, bot string, guild discord.Snowflake) {
	ctx, cancel := context.WithTimeout(ctx, readEventsWait)
	defer cancel()
	n.manager.FlushGuild(ctx, bot, guild)
	_ = n.Sync(ctx) // without a quorum the events come later
}

// Warm opens a connection to a bot's API if there may be none, which also measures the Distance.
func (n *Node) Warm(ctx context.Context, bot string) {
	if b := n.bots.Bot(bot); b != nil {
		b.Warm(ctx)
	}
}

// Distance returns what a bot's last requests have shown about how long a request takes to reach Discord.
func (n *Node) Distance(bot string) deferral.Distance {
	if b := n.bots.Bot(bot); b != nil {
		return b.Distance()
	}
	return deferral.Distance{}
}

// Steps returns the transport through which the cluster remembers the results of a bot's steps, which are its slow
// calls to other services.
func (n *Node) Steps(bot string) (*rest.RoundTripper, error) {
	return n.bots.Bot(bot).Steps()
}

// programs returns what this node's programs want of their bots.
func (o *Options) programs() (out []status.Requirements) {
	for _, b := range o.Bots {
		out = append(out, status.Requirements{
			Bot: b.Name, Interests: b.Interests, Listening: b.Listening, Asks: discord.Intents(b.Seed.Intents),
			Needs: b.Needs(), API: b.Seed.API, Caches: b.Seed.Caches, OldValues: b.OldValues,
		})
	}
	return out
}

// handlers returns the command that registers a process's handlers.
func (o *Options) handlers(self fsm.NodeRef) *fsm.RegisterHandlers {
	p := &fsm.RegisterHandlers{Node: self}
	for _, b := range o.Bots {
		handlers := slices.Clone(b.Interests)
		for _, s := range b.Schedules {
			handlers = append(handlers, fsm.Interest{Type: fsm.EventTick, Handlers: []string{s.Name}})
		}
		if len(b.Timers) > 0 {
			handlers = append(handlers, fsm.Interest{
				Type: fsm.EventTimer, Handlers: slices.Sorted(slices.Values(b.Timers)),
			})
		}
		p.Bots = append(p.Bots, fsm.BotHandlers{Bot: b.Name, Handlers: handlers})
	}
	return p
}
