package shard

import (
	"errors"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
	"github.com/botnode/botnode/internal/events/origin"
)

// handlerLogKey identifies a problem of one handler, which may recur at every event.
type handlerLogKey struct{ bot, handler, command, what string }

// commandRouter is implemented by Handlers in which one handler dispatches to many functions, as the handler of all
// commands does.
type commandRouter interface {
	// Command names the function that a handler runs for an entry, or "" if the handler has only one. It returns only
	// names that the program has registered, so there are few.
	Command(e *fsm.Entry, handler string) string
	// PolicyFor returns how that function is to be run. It is called in place of Policy.
	PolicyFor(e *fsm.Entry, handler string) HandlerPolicy
}

// command is commandRouter.Command for the entry's bot, or "" if its Handlers don't implement it.
func (m *Manager) command(e *fsm.Entry, handler string) string {
	if b := m.bots[e.Bot]; b != nil {
		if c, ok := b.Handlers.(commandRouter); ok {
			return c.Command(e, handler)
		}
	}
	return ""
}

// maxErrorText bounds the bytes of an author's error or panic in a log line.
const maxErrorText = 500

// logHandler logs a problem with a handler's run. The first problem of its kind is logged at once. After that, one line
// a minute gives the newest occurrence and a count.
func (m *Manager) logHandler(level zapcore.Level, what string, e *fsm.Entry, handler string, fields ...zap.Field) {
	fields = append(fields, zap.String("bot", e.Bot), zap.String("handler", handler),
		zap.String("event", e.Type), zap.Uint64("pos", e.Pos))
	fields = append(fields, OriginFields(e)...)
	command := m.command(e, handler)
	if command != "" {
		fields = append(fields, zap.String("command", command))
	}
	fields = append(fields, logthrottle.Now())
	m.handlerLogs.Add(handlerLogKey{e.Bot, handler, command, what}, func(times int) {
		m.log.Log(level, what, append(fields, zap.Int("times", times))...)
	})
}

// OriginFields returns the guild, the channel and the user of an entry for a log line, as far as it has them.
func OriginFields(e *fsm.Entry) (fields []zap.Field) {
	add := func(name string, id discord.Snowflake) {
		if id != 0 {
			fields = append(fields, zap.Stringer(name, id))
		}
	}
	o := origin.Of(e.Type, e.Raw)
	add("guild", e.Guild)
	add("channel", o.Channel)
	add("user", o.User)
	return fields
}

// logFailure logs a failed attempt. The last attempt has its own message, which says whether the event is dropped or
// kept as a dead letter.
func (x *execution) logFailure(err string, last, dropped bool) {
	what := "handler failed"
	switch {
	case dropped:
		what = "handler failed and won't be retried: dropping the interaction"
	case last:
		what = "handler failed and won't be retried: the event is kept as a dead letter"
	}
	x.d.m.logHandler(zap.WarnLevel, what, x.run.Entry, x.run.Handler, zap.String("code", "handler_failed"),
		zap.Uint32("attempts", x.run.Attempt), zap.Bool("last", last), zap.String("error", err))
}

func (x *execution) logTimeout() {
	hint := "it has " + x.timeout().String() + ": give it more with the option botnode.Timeout"
	if x.expired() {
		hint = "an interaction ends after 15 minutes: do longer work in a timer with the option botnode.Timeout"
	}
	x.d.m.logHandler(zap.WarnLevel, "handler ran out of time", x.run.Entry, x.run.Handler,
		zap.String("code", "handler_timeout"), zap.String("hint", hint))
}

// logRefusal logs an attempt that has failed because of a guild or a user.
func (x *execution) logRefusal(err string, last bool) {
	x.d.m.logHandler(zap.InfoLevel, "discord rejected a handler's request", x.run.Entry, x.run.Handler,
		zap.String("code", "handler_refused"), zap.Bool("last", last), zap.String("error", err))
}

// unanswerable reports whether a run failed at an interaction that the program can't decode. The interaction would
// expire before another program could decode it, so it is acknowledged instead of becoming a dead letter.
func (x *execution) unanswerable(err error) bool {
	if x.run.Entry.Type != discord.EventInteractionCreate || !errors.Is(err, ErrUnreadable) {
		return false
	}
	x.d.m.logHandler(zap.WarnLevel, "can't decode the interaction; dropping it without a response",
		x.run.Entry, x.run.Handler,
		zap.String("code", "interaction_unreadable"), zap.String("error", truncate(err.Error(), maxErrorText)))
	return true
}
