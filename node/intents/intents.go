// Package intents (not public API) gives a bot's sessions the intents that its worker asks for.
//
// It only changes the bot's configuration, as an operator would, and the leader replaces the sessions. It never takes
// away an intent that the bot had, since it can't know who else needs that intent.
package intents

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/replica"
)

// Follower follows the intents of one bot's worker. All exported fields are required.
type Follower struct {
	Bot   string
	State *replica.Replica
	// Denied asks Discord which privileged intents the bot's application may not have.
	Denied func(context.Context) (discord.Intents, error)
	// Reports returns the reports of all nodes that answer in time.
	Reports func(context.Context) map[string]status.Report
	Log     *zap.Logger

	mu        sync.Mutex      // guards what follows
	refused   discord.Intents // what the gateway has refused last
	refusedAt time.Time
}

// Follow adds intents to the bot's configuration, and returns when all of the bot's sessions have them. If Discord
// refuses a privileged intent, the error wraps proxy.ErrIntentRefused, and the configuration is left with the intents
// that it had before.
func (f *Follower) Follow(ctx context.Context, want discord.Intents) error {
	var caches map[string]fsm.CachePolicy
	if want.Has(discord.IntentGuildPresences) {
		caches = map[string]fsm.CachePolicy{cache.Presences.String(): {Mode: "bounded", MaxCount: cache.DefaultMembers}}
	}
	return f.Add(ctx, want, caches)
}

// Add is Follow for a program in Go, which names its caches. Those that have no policy yet get the program's.
func (f *Follower) Add(ctx context.Context, want discord.Intents, caches map[string]fsm.CachePolicy) error {
	want &= discord.IntentsAll
	if err := f.State.Sync(ctx); err != nil {
		return err
	}
	missing, err := f.missing(want)
	if err != nil {
		return err
	}
	if denied := f.denied(ctx, missing); denied != 0 {
		return refusal(denied)
	}
	hadPresences := f.cachesPresences()
	added, err := f.configure(ctx, want, caches, missing != 0 && f.gatewayRefuses(ctx))
	if err != nil {
		return err
	}
	refused, err := f.await(ctx, want)
	if refused != 0 {
		f.remember(refused)
		return errors.Join(refusal(refused), f.withdraw(ctx, added))
	}
	lacksPresences := !hadPresences && f.cachesPresences() && !missing.Has(discord.IntentGuildPresences)
	if err == nil && lacksPresences {
		err = f.renewForPresences(ctx)
	}
	if err == nil && (missing != 0 || lacksPresences) {
		f.awaitRepairs(ctx)
	}
	return err
}

// missing returns the intents of want that the configuration or a session of the bot lacks. Before the bot has shards,
// all are missing.
func (f *Follower) missing(want discord.Intents) (missing discord.Intents, err error) {
	_, err = f.State.Bot(f.Bot, func(b *fsm.Bot) { missing = want &^ sessionIntents(b) })
	return missing, err
}

// sessionIntents returns the intents that are both in the configuration and in the last session of every connected
// shard.
func sessionIntents(b *fsm.Bot) discord.Intents {
	if b.Layout == 0 && b.Config.Shards != "manual" {
		return 0
	}
	all := b.Config.Intents
	for _, sh := range b.Shards() {
		if !sh.Parked && !b.Retired(sh.Key) {
			all &= sh.Intents
		}
	}
	return discord.Intents(all)
}

// errUnchanged ends a change that has nothing to do.
var errUnchanged = errors.New("unchanged")

// configure adds intents to the configuration, and returns those that are new. With again it makes a new revision even
// if nothing is new. A new revision makes the shards' owners try again what Discord has refused.
func (f *Follower) configure(
	ctx context.Context, want discord.Intents, caches map[string]fsm.CachePolicy, again bool,
) (added discord.Intents, err error) {
	err = f.change(ctx, func(b *fsm.Bot, c *fsm.Config) bool {
		added = want &^ discord.Intents(c.Intents)
		c.Intents |= uint64(want)
		cacheEnabled := addCaches(c, caches)
		return added != 0 || cacheEnabled || again || mayNeedMore(b)
	})
	if err == nil && added != 0 {
		f.Log.Info("added the intents that the bot requested", zap.Stringer("intents", added))
	}
	return added, err
}

// addCaches takes the policies of those kinds that have none yet. It reports whether there were any.
func addCaches(c *fsm.Config, wanted map[string]fsm.CachePolicy) bool {
	caches := map[string]fsm.CachePolicy{} // the state's own map must not change
	maps.Copy(caches, wanted)
	maps.Copy(caches, c.Caches)
	if len(caches) == len(c.Caches) {
		return false
	}
	c.Caches = caches
	return true
}

// change edits a copy of the configuration, and commits it if edit returns true.
func (f *Follower) change(ctx context.Context, edit func(*fsm.Bot, *fsm.Config) bool) error {
	_, err := f.State.Change(ctx, func(s *fsm.State) (fsm.Command, error) {
		b := s.Bot(f.Bot)
		if b == nil {
			return nil, replica.ErrUnknownBot
		}
		config := b.Config
		if !edit(b, &config) {
			return nil, errUnchanged
		}
		raw, err := json.Marshal(config)
		return &fsm.Configure{Bot: f.Bot, Rev: b.ConfigRev, Config: raw}, err
	})
	switch {
	case errors.Is(err, errUnchanged):
		return nil
	case err != nil:
		return err
	}
	return f.State.Sync(ctx)
}

// pollEvery is how often the shards' owners are asked whether Discord refuses a session.
const pollEvery = time.Second

// await waits until the sessions have the intents, or returns the privileged ones that the gateway refuses.
func (f *Follower) await(ctx context.Context, want discord.Intents) (refused discord.Intents, err error) {
	// A refusal counts when it is seen twice in a row: the first may be that of an earlier attempt.
	for seen := 0; ; {
		var missing, dropped discord.Intents
		once, cancel := context.WithTimeout(ctx, pollEvery)
		_ = f.State.Await(once, func(s *fsm.State) bool { // on timeout, ask the owners
			missing = want
			dropped = want
			if b := s.Bot(f.Bot); b != nil {
				missing = want &^ sessionIntents(b)
				dropped = want &^ discord.Intents(b.Config.Intents)
			}
			return missing == 0 || dropped != 0
		})
		cancel()
		switch {
		case missing == 0:
			return 0, nil
		case ctx.Err() != nil:
			return 0, fmt.Errorf("the bot's sessions don't have the intents %v yet: %w", missing, context.Cause(ctx))
		case dropped != 0:
			return 0, fmt.Errorf("can't add the intents %v: "+
				"another change removed them from the bot's configuration at the same time", dropped)
		case missing&discord.IntentsPrivileged == 0 || !f.gatewayRefuses(ctx):
			seen = 0
		case seen > 0:
			return missing & discord.IntentsPrivileged, nil
		default:
			seen++
		}
	}
}
