package interactions

import (
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

const (
	every = time.Minute
	page  = 1000 // how many dead letters are read in one view of the state
)

// Node has a bot's dead letters.
type Node interface {
	// Bot shows a bot's state on this node.
	Bot(name string, f func(*fsm.Bot)) (uint64, error)
	// Command proposes a command and waits for its result.
	Command(ctx context.Context, cmd fsm.Command) (fsm.Result, error)
}

// Sweeper drops the dead letters of interactions that a retry could no longer answer. Such dead letters come from the
// death of a node, or were stored by an older version. A handler that merely fails leaves none.
type Sweeper struct {
	Bot  string // the bot's name
	Node Node
	Log  *zap.Logger
	// Expired reports whether an entry has become useless to a handler.
	Expired func(handler string, e *fsm.Entry, now time.Time) bool
}

// Run looks at the dead letters every minute until ctx ends.
func (s *Sweeper) Run(ctx context.Context) {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		if dropped := s.drop(ctx); dropped > 0 {
			s.Log.Info("dropped failed interactions (dead letters) that are too old to answer",
				zap.Int("dropped", dropped))
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// drop goes through all dead letters, and returns how many it has dropped.
func (s *Sweeper) drop(ctx context.Context) (dropped int) {
	var from uint64
	more := true
	for more && ctx.Err() == nil {
		var found []uint64
		found, from, more = s.unanswerable(from, time.Now())
		for _, pos := range found {
			if _, err := s.Node.Command(ctx, &fsm.ResolveDeadLetter{Bot: s.Bot, Pos: pos}); err == nil {
				dropped++
			}
		}
	}
	return dropped
}

// unanswerable reads one page of the dead letters. It returns the positions to drop, and
// where the next page begins.
func (s *Sweeper) unanswerable(from uint64, now time.Time) (found []uint64, next uint64, more bool) {
	seen := 0
	_, _ = s.Node.Bot(s.Bot, func(b *fsm.Bot) {
		for d := range b.DeadLettersFrom(from) {
			seen++
			if seen > page {
				next = d.Entry.Pos
				more = true
				return
			}
			wouldRun := func(name string) bool { return !s.Expired(name, d.Entry, now) }
			if d.Entry.Type == discord.EventInteractionCreate && !slices.ContainsFunc(d.Entry.Handlers, wouldRun) {
				found = append(found, d.Entry.Pos)
			}
		}
	})
	return found, next, more
}
