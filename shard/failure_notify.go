package shard

import (
	"context"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// Failure is a handler's last failure at an interaction.
type Failure struct {
	Delivery
	Err error
	// Dropped says that the entry is acknowledged now. Otherwise it becomes a dead letter.
	Dropped bool
}

// FailureNotifier is implemented by Handlers that tell users of failed interactions.
type FailureNotifier interface {
	// NotifyFailure is called before a failure is recorded, whatever its cause: an error, a panic, a handler that
	// hangs, a commit that is refused. The writes that it returns for a dropped entry commit with the acknowledgement.
	NotifyFailure(ctx context.Context, f Failure) []fsm.KVChange
}

// notifyFailure passes a handler's last failure at an interaction to the bot's FailureNotifier. It reports whether it
// has acknowledged the entry, which it does to commit the notifier's writes.
func (x *execution) notifyFailure(cause error, dropped bool) (acknowledged bool) {
	m := x.d.m
	t := x.run
	bot := m.bots[t.Entry.Bot]
	if bot == nil || t.Entry.Type != discord.EventInteractionCreate {
		return false
	}
	notifier, ok := bot.Handlers.(FailureNotifier)
	if !ok {
		return false
	}
	gate := func() error { // x.gate would refuse every write by now
		if !m.Fresh() {
			return ErrNotFresh
		}
		return nil
	}
	d := Delivery{Entry: t.Entry, Handler: t.Handler, Attempt: t.Attempt, Excused: t.Excused, Repeat: true, Gate: gate}
	if run := x.unrecorded.Load(); run != nil {
		d.Notes = &run.story.notes
	}
	writes := notifier.NotifyFailure(m.ctx, Failure{Delivery: d, Err: cause, Dropped: dropped})
	if !dropped || len(writes) == 0 {
		return false
	}
	res, err := x.commit(x.doneCommand(&Outcome{Writes: writes}), nil)
	if err != nil || !tookEffect(res) {
		return false
	}
	x.committed(writes)
	return true
}

// expired reports whether the handler has used up the time that Delivery.Extend gave it. Another attempt would then be
// useless: the interaction would expire before that attempt ended.
func (x *execution) expired() bool {
	until := x.extended.Load()
	return until != nil && !time.Now().Before(*until)
}
