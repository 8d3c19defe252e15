package sim

import "context"

// Wait blocks until cond is true, checking it after every new record. cond may use the Ledger.
func (l *Ledger) Wait(ctx context.Context, cond func() bool) error {
	for {
		l.mu.Lock()
		l.watched = true
		changed := l.changed
		l.mu.Unlock()
		if cond() {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// WaitPosted blocks until the bot has posted a message that match accepts, skipping the first from
// messages.
func (l *Ledger) WaitPosted(ctx context.Context, from int, match func(Posted) bool) (Posted, error) {
	var hit Posted
	err := l.Wait(ctx, func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		for ; from < len(l.posted); from++ {
			if match(l.posted[from]) {
				hit = l.posted[from]
				return true
			}
		}
		return false
	})
	return hit, err
}

// WaitSessions blocks until n sessions have begun.
func (l *Ledger) WaitSessions(ctx context.Context, n int) error {
	return l.Wait(ctx, func() bool { return l.Summary().IdentifiesOK >= n })
}

// WaitAnswered blocks until every ping sent so far has an answer.
func (l *Ledger) WaitAnswered(ctx context.Context) error {
	return l.Wait(ctx, func() bool { return len(l.Summary().Unanswered) == 0 })
}

// awaitOutcome waits for what the user of an interaction gets to see.
func (i *Interacted) awaitOutcome(ctx context.Context, out *SayResponse) (err error) {
	if out.Callback, err = i.Callback(ctx); err != nil {
		return err
	}
	switch out.Callback.Type {
	case CallbackUpdate:
		i.acts.mu.Lock()
		defer i.acts.mu.Unlock()
		out.Answer = i.acts.byID[i.ID].update
	case CallbackMessage, CallbackDeferred, CallbackDeferredUpdate:
		p, err := i.Answer(ctx)
		if err == nil {
			out.Answer = &p
		} else if out.Callback.Type != CallbackDeferredUpdate { // that shows no loading state, so nothing has to follow
			return err
		}
	}
	return nil
}
