package botnode

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/refusal"
	"github.com/botnode/botnode/shard"
)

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
	OnTimer(b, refusalListener, func(c *Context, r storedRefusal) error {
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

// giveUp writes the consequences of a final failure: the questions of an unsent announcement time out, and a timer
// calls the function of OnRefused. A failed run commits nothing, so these writes commit separately. They come before
// the failure is recorded, so a crash in between repeats them instead of losing them.
func (c *Context) giveUp(cause error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c), giveUpTimeout)
	defer cancel()
	store := c.rt.bot.Store(ctx)
	a := c.sending
	if a != nil {
		if err := c.endQuestions(store, a); err != nil {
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
