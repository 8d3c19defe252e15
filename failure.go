package botnode

import (
	"context"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/drafts"
	"github.com/botnode/botnode/internal/author/interactions"
	"github.com/botnode/botnode/shard"
)

// OnError customizes the message that a user sees when a command, component or modal fails. f is called after the last
// attempt, whether that ended with an error, a panic or a timeout, and not for a [UserError]. If it returns
//   - a UserError, the user sees the text of that error, privately;
//   - nil, the user sees nothing but the answers that f has sent itself;
//   - another error, the user sees the usual message, which has [Interaction.ErrorID] and never the error's text.
//
// f has ten seconds. Its answers are private, its announcements are sent at once, and its writes to the store are
// discarded. If a node dies, f may be called twice.
//
// OnError(nil) turns error messages off: a failed command shows nothing. botnode then also doesn't defer a slow
// command, unless the command has [AutoDefer].
func (b *Bot) OnError(f func(i *Interaction, err error) error) {
	b.onError = f
	b.hideErrors = f == nil
}

// ErrorID returns the error_id under which the interaction's failure is logged. It is the same in each attempt and on
// each node, and begins with [Context.Position].
func (i *Interaction) ErrorID() string { return i.errorID() }

func (c *Context) errorID() string {
	return interactions.ErrorID(c.entry.Pos, uint64(c.interactionID()))
}

var _ shard.FailureNotifier = (*runtime)(nil)

// NotifyFailure implements shard.FailureNotifier: it tells the user that a command has failed for good. The message is
// an announcement that commits with the end of the event, so no later attempt can succeed after the user has heard of a
// failure. If the event becomes a dead letter, the announcement is stored just before the dead letter is recorded.
func (rt *runtime) NotifyFailure(ctx context.Context, f shard.Failure) (writes []fsm.KVChange) {
	if f.Handler != InteractionsHandler {
		return nil
	}
	rt.afterFailure(ctx, f, func(c *Context) {
		if c.isAutocomplete() {
			return
		}
		c.logFailure(f.Err)
		f.Notes.SetErrorID(c.errorID())
		defer c.cancelDeferral()
		if rt.bot.hideErrors || c.Age() > interactions.TokenWindow {
			return
		}
		var err error
		if writes, err = c.announceFailure(c.failureMessage(f), f.Dropped); err != nil {
			c.Logger().Warn("can't notify the user of a failed command", "code", "command_failed",
				"error_id", c.errorID(), "error", rest.Redact(err))
		}
	})
	return writes
}

// afterFailure calls run with a Context that commits nothing. The Context's requests go under another handler name, so
// that they aren't taken for repeats of the failed handler's requests.
func (rt *runtime) afterFailure(ctx context.Context, f shard.Failure, run func(*Context)) {
	apart := f.Delivery
	apart.Handler += "/failed"
	rt.drafts.Handle(ctx, f.Entry, apart.Handler, func(t *drafts.Txn) shard.Outcome {
		attempt := rt.newAttempt(apart, t)
		defer attempt.Discard()
		c := rt.newContext(ctx, f.Delivery, t, attempt)
		c.command = rt.Command(f.Entry, f.Handler)
		c.failed = true
		c.autoDefer = true // makes Edit and FollowUp check which answer the handler has left
		c.reply.private.Store(true)
		run(c)
		return shard.Outcome{Late: true}
	})
}

// maxLogged bounds the characters of an error in the log.
const maxLogged = 2000

// logFailure logs every failure. The dispatcher logs only one a minute, but each user gets an error id, which an
// operator must be able to find in the log.
func (c *Context) logFailure(cause error) {
	log := c.Logger().Warn
	if shard.IsDenied(cause) {
		log = c.Logger().Info
	}
	log("command failed", "code", "command_failed", "error_id", c.errorID(),
		"error", fmt.Sprintf("%.*s", maxLogged, cause))
}

// onErrorTimeout is how long the function of OnError may take.
const onErrorTimeout = 10 * time.Second

// failureMessage returns the message that tells the user of a failure, or nil if the user is to be told nothing.
func (c *Context) failureMessage(f shard.Failure) *userError {
	result := f.Err
	if c.rt.bot.onError != nil {
		result = c.runOnError(f)
		if e := asUserError(result); e != nil || result == nil {
			return e
		}
	}
	text := "Something went wrong."
	if shard.IsDenied(result) {
		text = "Discord didn't let the bot do that. It may lack a permission."
	}
	return &userError{fmt.Sprintf("%s Error ID: `%s`", text, c.errorID())}
}

// runOnError returns the result of the function of OnError. If that function panics or hangs, it returns f.Err.
func (c *Context) runOnError(f shard.Failure) error {
	ctx, cancel := context.WithTimeout(c, onErrorTimeout)
	defer cancel()
	result := make(chan error, 1)
	// The function runs in a goroutine, because there is no way to stop it if it hangs.
	go c.rt.afterFailure(ctx, f, func(c *Context) { result <- c.callOnError(f.Err) })
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return f.Err
	}
}

func (c *Context) callOnError(cause error) (result error) {
	e, err := decodeAs[gateway.EventInteractionCreate](c)
	if err != nil {
		return cause
	}
	defer func() {
		if p := recover(); p != nil {
			c.Logger().Error("OnError callback panicked", "code", "handler_panicked",
				"panic", fmt.Sprint(p), "stack", string(debug.Stack()))
			result = cause
		}
	}()
	route, _ := c.rt.bot.router.Find(c.Raw())
	return c.rt.bot.onError(&Interaction{Context: c, Interaction: e.Interaction, vars: route.Vars}, cause)
}

// announceFailure announces the error message e. If the event is dropped, the announcement is returned as a write that
// commits with the drop. If the event becomes a dead letter, the announcement is stored here.
func (c *Context) announceFailure(e *userError, dropped bool) ([]fsm.KVChange, error) {
	if e == nil {
		return nil, c.withdrawDeferral()
	}
	a := c.notice(e)
	if !c.rt.storesAllAnnouncements() {
		return nil, c.announce(a)
	}
	setting := timerSetting{key: a.key, origin: c.Origin(), urgent: true}
	ch, err := c.rt.bot.timer(answerer, c.Now(), a, setting, nil)
	switch {
	case err != nil:
		return nil, err
	case dropped:
		return []fsm.KVChange{ch}, nil
	}
	ctx, cancel := context.WithTimeout(c, onErrorTimeout) // a dead letter is recorded without writes
	defer cancel()
	if err := c.rt.bot.Store(ctx).write(ch, nil); err != nil {
		return nil, err
	}
	c.noteTimer(ch)
	return nil, nil
}

// noteTimer records, in the run's story, a timer that was stored outside of the run's commit.
func (c *Context) noteTimer(ch fsm.KVChange) {
	if t, ok := shard.StoryTimer(ch); ok {
		c.api.Notes.AddTimer(t)
	}
}
