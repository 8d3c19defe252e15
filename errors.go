package botnode

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"strings"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	disgorest "github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/drafts"
	"github.com/botnode/botnode/internal/author/interactions"
	"github.com/botnode/botnode/internal/author/refusal"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/shard"
)

// userError is an error whose text is meant for the user.
type userError struct{ text string }

func (e *userError) Error() string { return e.text }

// UserError returns an error that is meant for the user, such as "You have only 7 coins." A handler that returns it,
// wrapped or not, hasn't failed: it isn't retried, and leaves no dead letter. The handler's writes and announcements
// are discarded. The text is sent like an announcement, once the values that the handler has read are committed. It
// pings nobody.
//
// The user of a command, a component or a modal sees the text privately. In a handler of new messages, the text is a
// reply that the whole channel sees. An autocompletion gets no choices. For other events nothing is sent.
func UserError(format string, args ...any) error {
	return &userError{fmt.Sprintf(format, args...)}
}

// asUserError returns the UserError in err, or nil. A UserError that is joined with a real failure doesn't count.
func asUserError(err error) (found *userError) {
	switch e := err.(type) { //nolint:errorlint // this walks the tree of errors itself
	case *userError:
		return e
	case interface{ Unwrap() error }:
		return asUserError(e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, part := range e.Unwrap() {
			one := asUserError(part)
			if one == nil && part != shard.ErrFinal { //nolint:errorlint // the mark itself, not what it marks
				return nil
			}
			if found == nil {
				found = one
			}
		}
	}
	return found
}

// maxContent is how many characters a message may have.
const maxContent = 2000

// message returns the error as a message that Discord accepts, whatever the text.
func (e *userError) message() dgo.MessageCreate {
	text := strings.TrimSpace(e.text)
	if text == "" {
		text = "That didn't work."
	}
	if all := []rune(text); len(all) > maxContent {
		text = string(all[:maxContent-1]) + "…"
	}
	return dgo.MessageCreate{Content: text, AllowedMentions: noMentions()}
}

// noMentions is the AllowedMentions of a message that pings nobody.
func noMentions() *dgo.AllowedMentions {
	return &dgo.AllowedMentions{Parse: []dgo.AllowedMentionType{}}
}

// notice returns the announcement that shows an error to the user of the event's interaction.
func (c *Context) notice(e *userError) announcement {
	a := c.toUser(e.message().WithEphemeral(true))
	a.Notice = true
	return a
}

// handleUserError replaces what a run has written and announced with the announcement of its UserError.
func (c *Context) handleUserError(e *userError) error {
	c.api.Notes.Reject(e.text)
	c.kv.txn.DiscardWrites()
	c.answers = nil
	switch {
	case c.isAutocomplete():
		return c.sendNoChoices()
	case c.entry.Type == discord.EventInteractionCreate:
		return c.announce(c.notice(e))
	case c.entry.Type == discord.EventMessageCreate:
		return c.replyWith(e)
	}
	c.Logger().Debug("handler returned a UserError, but this event has no user to show it to", "error", e.text)
	return nil
}

func (c *Context) sendNoChoices() error {
	if c.api.Answered() {
		return nil
	}
	none := dgo.AutocompleteResult{Choices: []dgo.AutocompleteChoice{}}
	return c.answer(dgo.InteractionResponseTypeAutocompleteResult, none)
}

// replyWith announces an error as a reply to the event's message. It doesn't reply to bots, because two bots could go
// on replying to each other forever.
func (c *Context) replyWith(e *userError) error {
	if bot, _ := jsonscan.Bool(jsonscan.Get(jsonscan.Get(c.entry.Raw, "author"), "bot")); bot {
		return nil
	}
	a := c.toChannel(snowflake.ID(c.channel()), e.message().WithMessageReferenceByID(idIn(c.entry.Raw, "id")))
	a.Notice = true
	return c.announce(a)
}

// Final marks an error as permanent. A handler that returns it isn't run again, even if it has [Retries]: its event is
// a dead letter at once. Final(nil) is nil.
func Final(err error) error {
	if err == nil || errors.Is(err, shard.ErrFinal) {
		return err
	}
	return fmt.Errorf("%w: %w", shard.ErrFinal, err)
}

// IsFinal reports whether the handler won't run again if it returns err now. That is the time to refund or to clean up.
// IsFinal is true in the last attempt, for a [Final] error or a [UserError], and for a timeout or a refusal that isn't
// retried. It is false for nil, after a conflict in the store, and if the event is moving to another node.
//
// After a refund, return nil instead of err, since a handler that returns an error commits no writes. If the refund's
// writes then conflict, they are discarded, and the handler runs once more.
func (c *Context) IsFinal(err error) bool {
	if err == nil {
		return false
	}
	if c.failed {
		return true
	}
	if c.Err() == nil {
		hasConflict := errors.Is(err, ErrStale) || c.kv.txn.BeforeRequest() != nil
		if hasConflict {
			return false // the handler runs again whatever it returns
		}
	}
	outcome := c.failedOutcome(c.rt.bot.handlerFor(c.entry, c.handler), err)
	if asUserError(err) != nil || c.api.Late() {
		outcome = shard.Outcome{Err: Final(err)}
	}
	final := c.attempts.IsFinal(outcome)
	c.knowsItIsFinal.Store(final)
	return final
}

// Refused reports whether Discord has refused a request for a reason that lies with a guild or a user, and would refuse
// it again. For example, a permission is missing, a channel is deleted, or a user accepts no direct messages. To test
// for a specific cause, use IsJSONErrorCode of disgo's package rest.
func Refused(err error) bool { return refusal.Of(err) == refusal.Denied }

// Refusal describes an announcement or a handler that failed permanently because Discord denied a request: see
// [Refused].
type Refusal struct {
	// Handler is the name of the handler or timer function; "" for an announcement.
	Handler string `json:"handler,omitempty"`
	// Command is the command or the pattern that an interaction was routed to.
	Command string `json:"command,omitempty"`
	// Message is the announcement that wasn't shown, without its files. It is nil if a handler was refused.
	Message *dgo.MessageCreate `json:"-"`
	// Channel is the channel that the request was for; 0 if it had no channel.
	Channel snowflake.ID `json:"channel,omitempty"`
	// User is the recipient, if the announcement was a direct message.
	User snowflake.ID `json:"user,omitempty"`
	// Code is Discord's JSON error code.
	Code disgorest.JSONErrorCode `json:"code"`
	// Position is the event's journal position, by which `botnode dead-letter` retries it.
	Position uint64 `json:"position"`
}

// storedRefusal is the value of the timer that reports a refusal.
type storedRefusal struct {
	Refusal
	Announced *storedMessage `json:"message,omitempty"`
}

// refusalListener is the timer function that OnRefused registers.
const refusalListener = "botnode.refused"

// OnRefused registers a function that is called for each [Refusal], for instance to forget a log channel that its guild
// has deleted. f runs like a function of [NewTimer], with the guild and the channel of the refused event. If a node
// dies, f may be called twice. It isn't called when its own requests or announcements are refused.
func (b *Bot) OnRefused(f func(*Context, Refusal) error, opts ...Option) {
	if f == nil {
		panic(errors.New("botnode: OnRefused: function is nil"))
	}
	onTimer(b, refusalListener, func(c *Context, r storedRefusal) error {
		if r.Announced != nil {
			r.Message = &r.Announced.MessageCreate
		}
		return f(c, r.Refusal)
	}, opts...)
}

// failure prepares a handler's error for the dispatcher. It removes secrets, and marks the error as final or as denied
// by Discord where that applies.
func (h *handler) failure(err error) error {
	kind := refusal.Of(err)
	refusedWithoutRetries := h.policy.Attempts == 0 && kind != refusal.Temporary
	final := errors.Is(err, shard.ErrFinal) || refusedWithoutRetries
	err = rest.Redact(err) // the error is logged, and stored with the entry
	if final {
		err = Final(err)
	}
	if kind == refusal.Denied {
		return shard.Denied(err)
	}
	return err
}

// givesUp reports whether this run was the last attempt of a handler that Discord has refused, or the last attempt at
// an announcement that wasn't shown.
func (c *Context) givesUp(h *handler, out *shard.Outcome) bool {
	sendsOrIsDenied := c.sending != nil || shard.IsDenied(out.Err)
	if !sendsOrIsDenied || out.Postpone > 0 {
		return false
	}
	outOfAttempts := out.Err != nil && int(c.attempt-c.excused) >= h.policy.Attempts
	return out.Late || errors.Is(out.Err, shard.ErrFinal) || outOfAttempts
}

// giveUpTimeout bounds giveUp. It is shorter than the dispatcher's wait for a handler whose context has ended.
const giveUpTimeout = 3 * time.Second

// giveUp writes the consequences of a final failure: the questions of an unsent announcement time out, its update is
// handed over, and a timer calls the function of OnRefused. A failed run commits nothing, so these writes commit
// separately. They come before the failure is recorded, so a crash in between repeats them instead of losing them.
func (c *Context) giveUp(cause error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c), giveUpTimeout)
	defer cancel()
	store := c.rt.bot.Store(ctx)
	a := c.sending
	if a != nil {
		if err := c.endQuestions(store, a); err != nil {
			return err
		}
		if err := c.handOverUpdate(store, a); err != nil {
			return err
		}
	}
	announcedByOnRefused := a != nil && a.Quiet
	quiet := c.handler == refusalListener || announcedByOnRefused
	if quiet || !shard.IsDenied(cause) || c.rt.bot.checkTimer(refusalListener) != nil {
		return nil
	}
	setting := timerSetting{key: c.Key(), origin: c.Origin()}
	ch, err := c.rt.bot.timer(refusalListener, c.Now(), c.refusal(cause), setting, nil)
	if err != nil {
		return err
	}
	if len(ch.Value) > fsm.MaxValue { // the store would never accept this write
		return nil
	}
	if err := store.write(ch, nil); err != nil {
		return err
	}
	c.noteTimer(ch)
	return nil
}

func (c *Context) refusal(cause error) storedRefusal {
	r := storedRefusal{Refusal: Refusal{Handler: c.handler, Command: c.command, Position: c.Position()}}
	if c.sending != nil {
		r.Handler = ""
		r.User = c.sending.User
		r.Announced = &c.sending.Message
	}
	var answer *disgorest.Error
	if !errors.As(cause, &answer) { // the transport has refused the request without asking Discord
		r.Code = disgorest.JSONErrorCodeUnknownWebhook
		return r
	}
	r.Code = answer.Code
	if req := answer.Request; req != nil {
		if id, ok := strings.CutPrefix(rest.ParseRoute(req.Method, req.URL.EscapedPath()).Major, "channels/"); ok {
			r.Channel, _ = snowflake.Parse(id) // 0 if it is too large for an id
		}
	}
	return r
}

// OnError customizes the message that a user sees when a command, component or modal fails. f is called after the last
// attempt, whether that ended with an error, a panic or a timeout, and not for a [UserError]. If it returns
//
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
