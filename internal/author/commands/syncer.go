// Package commands keeps the commands that are registered at Discord in sync with the program's. Whichever node is the
// leader does this, so the work survives any node's death. Only one node acts at a time, because a deposed leader's
// writes are refused.
package commands

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"
	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/restclient"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/shard"
)

// commandsKey prefixes the store's keys that record what was last registered at Discord. The scope follows: "global"
// or a guild's id. The value comes from commandSet.fingerprint.
const commandsKey = "botnode/commands/"

const globalScope = "global"

// notRegistered is the problem code, in the status and the log, for commands that Discord hasn't accepted.
const notRegistered = "commands_not_registered"

// Delays between attempts to register the commands. A request that Discord rejects fails again
// until the daily quota resets or the program changes.
const (
	registerRetry    = time.Second
	registerRetryMax = time.Minute
	registerNotFresh = 100 * time.Millisecond
	registerRefused  = 10 * time.Minute
)

// changePollInterval is the interval of checks for a newly joined guild or a changed API address.
const changePollInterval = time.Second

// Node is what a Syncer needs from its node.
type Node interface {
	// Bot calls f with a bot's state on this node.
	Bot(name string, f func(*fsm.Bot)) (uint64, error)
	// WriteKV writes to a bot's store.
	WriteKV(ctx context.Context, w *fsm.KVWrite) (uint64, error)
	// REST returns a transport that sends with a bot's token, and the API's address.
	REST(bot string) (http.RoundTripper, string, error)
	// Tell sets a bot's problem in the node's status; a problem without a message clears it.
	Tell(bot string, p api.Problem)
}

// Syncer keeps the commands registered at Discord in sync with a program's.
type Syncer struct {
	Bot     string // the bot's name
	Node    Node
	Log     *zap.Logger
	Defined []dgo.ApplicationCommandCreate
	Guilds  []snowflake.ID // guilds to register in; nil to register globally
}

// Run works until ctx ends.
func (s *Syncer) Run(ctx context.Context) {
	defer s.Node.Tell(s.Bot, api.Problem{Code: notRegistered})
	for retry := registerRetry; ctx.Err() == nil; {
		joined := s.joined()
		client := s.api()
		wait := time.Duration(0) // until something changes
		switch err := s.register(ctx); {
		case err == nil:
			s.Node.Tell(s.Bot, api.Problem{Code: notRegistered})
			retry = registerRetry
		case errors.Is(err, shard.ErrNotFresh): // normal for a moment after an election
			wait = registerNotFresh
		case errors.Is(err, rest.ErrNoToken): // normal during a setup, and otherwise a problem of its own
			wait = registerRetry
		case ctx.Err() == nil:
			wait = retry
			retry = min(2*retry, registerRetryMax)
			if refused(err) {
				wait = registerRefused
			}
			s.Log.Warn("can't register commands with Discord", zap.String("code", "commands_not_registered"),
				zap.Duration("again_in", wait), zap.Error(err))
			s.Node.Tell(s.Bot, api.Problem{
				Code:    notRegistered,
				Message: fmt.Sprintf("bot %s: can't register commands with Discord: %v", s.Bot, err),
				Hint: "fix the error that Discord reports, and restart the nodes. " +
					"Until then, the leader keeps retrying",
			})
		}
		s.awaitChange(ctx, joined, client, wait)
	}
}

// api returns the address of the Discord that the bot is configured for.
func (s *Syncer) api() (addr string) {
	_, _ = s.Node.Bot(s.Bot, func(b *fsm.Bot) { addr = b.Config.API })
	return addr
}

// awaitChange returns when the commands need another check. That is after wait, if wait is positive, or when the bot
// has joined one of s.Guilds, or when the API address differs from api. before is an earlier result of joined.
func (s *Syncer) awaitChange(ctx context.Context, before map[snowflake.ID]string, api string, wait time.Duration) {
	var again <-chan time.Time
	if wait > 0 {
		again = time.After(wait)
	}
	poll := pause.NewTicker(changePollInterval)
	defer poll.Stop()
	for {
		select {
		case <-again:
			return
		case <-ctx.Done():
			return
		case <-poll.C:
			if s.api() != api {
				return
			}
			for guild, at := range s.joined() {
				if at != "" && at != before[guild] {
					return
				}
				before[guild] = at // the bot may have left; notice a rejoin
			}
		}
	}
}

// joined returns, for each of s.Guilds, a text with the time at which the bot joined it, or "" if the bot isn't in the
// guild. A change of that text matters, because a guild loses its commands when it removes the bot.
func (s *Syncer) joined() map[snowflake.ID]string {
	if len(s.Guilds) == 0 {
		return nil
	}
	out := make(map[snowflake.ID]string)
	_, _ = s.Node.Bot(s.Bot, func(b *fsm.Bot) {
		c := b.Cache()
		for _, guild := range s.Guilds {
			out[guild] = ""
			if _, in := c.Home(discord.Snowflake(guild)); in {
				object, _ := c.Guild(discord.Snowflake(guild)) // none if the bot doesn't cache guilds
				out[guild] = "in since " + jsonscan.String(jsonscan.Get(object, "joined_at"))
			}
		}
	})
	return out
}

// sets returns the definitions by scope.
func (s *Syncer) sets() map[string][]dgo.ApplicationCommandCreate {
	sets := make(map[string][]dgo.ApplicationCommandCreate)
	if len(s.Defined) == 0 {
		return sets
	}
	if len(s.Guilds) == 0 {
		sets[globalScope] = s.Defined
	}
	for _, guild := range s.Guilds {
		sets[guild.String()] = s.Defined
	}
	return sets
}

// register syncs each scope, comparing the program's commands with the last registration and with
// Discord's current list. It empties a scope that the program registered earlier but has no
// commands for now. A scope that fails doesn't block the others.
func (s *Syncer) register(ctx context.Context) error {
	want := s.sets()
	have, err := s.registered()
	if err != nil {
		return err
	}
	for scope := range have {
		if _, ok := want[scope]; !ok {
			want[scope] = nil
		}
	}
	if len(want) == 0 {
		return nil
	}
	trip, api, err := s.Node.REST(s.Bot)
	if err != nil {
		return err
	}
	client := restclient.New(trip, api)
	app, err := client.GetCurrentApplication(disgorest.WithCtx(ctx))
	if err != nil {
		return explain(err)
	}
	var failed unregistered
	for _, scope := range slices.Sorted(maps.Keys(want)) {
		set := commandSet{client: client, app: app.ID, scope: scope, defs: want[scope]}
		old := have[scope]
		sum, err := set.register(ctx, string(old.Value))
		if err != nil {
			failed = append(failed, scopeError{scope, explain(err)})
			continue
		}
		if sum == string(old.Value) {
			continue
		}
		s.Log.Info("registered commands with Discord",
			zap.String("scope", scope), zap.Int("commands", len(want[scope])))
		_, err = s.Node.WriteKV(ctx, &fsm.KVWrite{
			Bot: s.Bot, Change: fsm.KVChange{Key: commandsKey + scope, Value: []byte(sum), Delete: sum == ""},
			Conditional: true, IfVersion: old.Version,
		})
		if errors.Is(err, errs.ErrConflict) {
			err = fmt.Errorf("another node is registering the commands concurrently: %w", err)
		}
		if err != nil {
			return err
		}
	}
	if len(failed) > 0 {
		return failed
	}
	return nil
}

// unregistered lists the scopes whose registration failed, with the errors.
type unregistered []scopeError

type scopeError struct {
	scope string
	error
}

// Error implements the error interface.
func (u unregistered) Error() string {
	var all []string
	for _, e := range u {
		where := "in guild " + e.scope
		if e.scope == globalScope {
			where = "globally"
		}
		all = append(all, where+": "+e.Error())
	}
	return strings.Join(all, "; ")
}

// Unwrap returns the errors of all scopes.
func (u unregistered) Unwrap() (all []error) {
	for _, e := range u {
		all = append(all, e.error)
	}
	return all
}

// refused reports whether Discord would reject a retry too.
func refused(err error) bool {
	if u, ok := errors.AsType[unregistered](err); ok {
		return !slices.ContainsFunc(u, func(e scopeError) bool { return !isRefusal(e.error) })
	}
	return isRefusal(err)
}

// registered returns the stored fingerprint of each scope.
func (s *Syncer) registered() (map[string]fsm.KVItem, error) {
	have := make(map[string]fsm.KVItem)
	_, err := s.Node.Bot(s.Bot, func(b *fsm.Bot) {
		for key, item := range b.KVScan(commandsKey, "") {
			have[strings.TrimPrefix(key, commandsKey)] = item
		}
	})
	return have, err
}
