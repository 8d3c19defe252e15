package forget

import (
	"context"
	"maps"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
)

// A bot's retain_time is divided into 30 periods, which are days by default. As soon as any event is older than
// dueAfter periods, all events older than expireAfter periods expire. So there is at most one expiry in a period. Each
// node purges its log once in a period, so the events are gone from the disks with one period to spare.
const (
	periods     = 30
	dueAfter    = 28
	expireAfter = 27
)

// expiryCheckEvery is the pause between two searches for what is due. It is below the shortest period, 48 minutes.
const expiryCheckEvery = 10 * time.Minute

// period returns a thirtieth of a bot's retain_time. bounded is false if the bot keeps its events for ever. The default
// retain_time is shortened by inBackups, so that it also covers the time that an event then spends in backups.
func period(b *fsm.Bot, inBackups time.Duration) (p time.Duration, bounded bool) {
	ms, bounded := b.Config.RetainTime()
	if b.Config.RetainMS == 0 {
		ms -= inBackups.Milliseconds()
	}
	return time.Duration(ms/periods) * time.Millisecond, bounded
}

// KeptAtLeast returns the age below which none of a bot's events expires, if no Eraser.InBackups shortens it. bounded
// is false if none ever does.
func KeptAtLeast(b *fsm.Bot) (age time.Duration, bounded bool) {
	p, bounded := period(b, 0)
	return expireAfter * p, bounded
}

// FollowAges has the bots' old events expire while this node leads, until ctx ends.
func (e *Eraser) FollowAges(ctx context.Context) {
	pause.Every(ctx, expiryCheckEvery, func(time.Time) { e.Expire(ctx) })
}

// Expire proposes an expiry for each bot that has something due, if this node leads. It does nothing until the
// clocks have agreed for minutes: an expiry can't be taken back.
func (e *Eraser) Expire(ctx context.Context) {
	now, sure := e.Reached()
	if !sure || e.State.Freshness().Leader != e.ID {
		return
	}
	var names []string
	e.State.View(func(s *fsm.State) {
		// A cluster whose bots are held is being inspected, and keeps its data.
		if s.BotsHeld == "" {
			names = s.BotNames()
		}
	})
	for _, name := range names {
		e.expireBot(ctx, name, now)
	}
}

func (e *Eraser) expireBot(ctx context.Context, bot string, now time.Time) {
	var held *fsm.Holdings
	var p time.Duration
	_, _ = e.State.Bot(bot, func(b *fsm.Bot) { // a bot that is gone holds nothing
		var bounded bool
		p, bounded = period(b, e.InBackups)
		if bounded && !b.Expiring() {
			held = b.Holdings()
		}
	})
	if held == nil || !held.HasBefore(now.Add(-dueAfter*p).UnixMilli()) {
		return
	}
	before := now.Add(-expireAfter * p).UnixMilli()
	// The letters are logged first: the command may take effect although it returns an error.
	e.logLetters(bot, held.LettersBefore(before))
	if _, err := e.State.Command(ctx, &fsm.ExpireEvents{Bot: bot, Before: before}); err != nil {
		e.Log.Debug("can't delete expired events; will retry", zap.String("bot", bot), zap.Error(err))
	}
}

// logLetters logs the dead letters that expire, in one line for each handler. It leaves their errors out, since those
// may quote a message.
func (e *Eraser) logLetters(bot string, letters []*fsm.DeadLetter) {
	positions := make(map[string][]uint64)
	for _, d := range letters {
		for _, handler := range d.Entry.Handlers {
			positions[handler] = append(positions[handler], d.Entry.Pos)
		}
	}
	for _, handler := range slices.Sorted(maps.Keys(positions)) {
		all := positions[handler]
		e.Log.Warn("deleting dead letters (failed events) that are near or past the age limit set by retain_time",
			zap.String("code", "dead_letters_expired"),
			zap.String("bot", bot), zap.String("handler", handler), zap.Int("count", len(all)),
			zap.Uint64("first", all[0]), zap.Uint64("last", all[len(all)-1]))
	}
}
