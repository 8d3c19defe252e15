package dev

import (
	"sync/atomic"

	"go.uber.org/zap/zapcore"

	"github.com/botnode/botnode/internal/author/transcript"
)

// failureCore is a log core that records whether a handler has given up, which makes a script fail.
type failureCore struct {
	zapcore.Core
	failed *atomic.Bool
}

// With implements zapcore.Core.
func (a failureCore) With(fields []zapcore.Field) zapcore.Core {
	return failureCore{a.Core.With(fields), a.failed}
}

// Check accepts the entries whose level is enabled.
func (a failureCore) Check(e zapcore.Entry, ce *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if a.Enabled(e.Level) {
		return ce.AddCore(e, a)
	}
	return ce
}

// Write checks an entry for a handler's failure, then writes it.
func (a failureCore) Write(e zapcore.Entry, fields []zapcore.Field) error {
	for _, f := range fields {
		lastAttemptFailed := f.Key == "last" && f.Type == zapcore.BoolType && f.Integer == 1
		unanswered := f.Key == "code" && f.String == "interaction_unanswered"
		if lastAttemptFailed || unanswered {
			a.failed.Store(true)
		}
	}
	return a.Core.Write(transcript.Log(e, fields))
}
