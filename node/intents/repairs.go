package intents

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// Discord lists a guild's members and presences only to a new session. So a program that has asked for them waits until
// the new sessions have repaired the cache.

// repairTimeout bounds that wait. A later repair reaches a running worker too, but not its ready listener.
const repairTimeout = time.Minute

// awaitRepairs waits until no shard has a succession, which ends with the repair.
func (f *Follower) awaitRepairs(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, repairTimeout)
	defer cancel()
	_ = f.State.Await(ctx, func(s *fsm.State) bool { // the program can start without
		b := s.Bot(f.Bot)
		return b == nil || !slices.ContainsFunc(b.Shards(), func(sh fsm.Shard) bool { return sh.IsRenewing() })
	})
}

// cachesPresences reports whether the bot's cache keeps presences.
func (f *Follower) cachesPresences() (isOn bool) {
	// An unknown bot has no cache.
	_, _ = f.State.Bot(f.Bot, func(b *fsm.Bot) { _, isOn = b.Cache().Count(cache.Presences) })
	return isOn
}

// renewForPresences renews the sessions that were sent presences before the cache kept them.
func (f *Follower) renewForPresences(ctx context.Context) error {
	_, err := f.State.Change(ctx, func(s *fsm.State) (fsm.Command, error) {
		b := s.Bot(f.Bot)
		if b == nil || b.Next != 0 {
			return nil, errUnchanged
		}
		cmd := &fsm.Succession{Bot: f.Bot, Rev: b.SuccessionRev, Total: b.Layout, On: true}
		for _, sh := range b.Shards() {
			if sh.SID != "" && !sh.Parked && discord.Intents(sh.Intents).Has(discord.IntentGuildPresences) {
				cmd.Shards = append(cmd.Shards, sh.Key.Index)
			}
		}
		if len(cmd.Shards) == 0 {
			return nil, errUnchanged
		}
		return cmd, nil
	})
	if errors.Is(err, errUnchanged) {
		return nil
	}
	if err != nil {
		return err
	}
	return f.State.Sync(ctx)
}
