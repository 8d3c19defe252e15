package bots

import (
	"context"
	"time"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/shard"
)

// memory keeps Discord's answers to a bot's requests in the replicated state, so that a handler that runs again gets
// the earlier answer instead of repeating the request.
type memory struct {
	bots *Bots
	bot  string
}

var _ rest.Memory = memory{}

// rememberAgain is the pause before a proposal with an unknown outcome is repeated.
const rememberAgain = 50 * time.Millisecond

// view calls f with the bot's state, if the state has the bot.
func (m memory) view(f func(*fsm.Bot)) {
	m.bots.o.State.View(func(s *fsm.State) {
		if b := s.Bot(m.bot); b != nil {
			f(b)
		}
	})
}

// Recall implements rest.Memory.
func (m memory) Recall(name string) (rest.Remembered, bool) {
	var answer fsm.Answer
	now := m.bots.o.Wall().UnixMilli()
	ok := false
	m.view(func(b *fsm.Bot) { answer, ok = b.Answer(name, now) })
	return rest.Remembered(answer), ok
}

// Has implements rest.Memory.
func (m memory) Has(object string) (has bool) {
	m.view(func(b *fsm.Bot) { has = b.HasAnswerFor(object) })
	return has
}

// Remember implements rest.Memory.
func (m memory) Remember(ctx context.Context, event uint64, answers []rest.Remembered, deleted string) {
	cmd := &fsm.RememberAnswers{Bot: m.bot, Pos: event, Now: m.bots.o.Wall().UnixMilli(), Deleted: deleted}
	for _, answer := range answers {
		cmd.Answers = append(cmd.Answers, fsm.Answer(answer))
	}
	for {
		wanted := false
		m.view(func(b *fsm.Bot) { wanted = event == 0 || deleted != "" || b.Unfinished(event) })
		if !wanted {
			return
		}
		_, err := m.bots.o.State.Apply(ctx, func(*fsm.State) fsm.Command { return cmd })
		if err == nil || pause.For(ctx, rememberAgain) != nil {
			return
		}
	}
}

// Sync implements rest.Memory.
func (m memory) Sync(ctx context.Context) error {
	if !m.bots.o.Node.Fresh() { // fail at once, like any other write, instead of waiting for a leader
		return shard.ErrNotFresh
	}
	return m.bots.o.State.Sync(ctx)
}

// Steps returns the bot's transport, which remembers steps as it does answers.
func (b *Bot) Steps() (*rest.RoundTripper, error) {
	trip, _, err := b.client()
	return trip, err
}

// finishWithin bounds Finish, which may wait for a leader that no longer comes.
const finishWithin = 5 * time.Second

// Finish waits for the requests that have outlasted their callers, so that the other nodes get their answers.
func (a *Bots) Finish(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, finishWithin)
	defer cancel()
	for _, b := range a.all {
		b.mu.Lock()
		trip := b.trip
		b.mu.Unlock()
		if trip != nil {
			trip.Finish(ctx)
		}
	}
}
