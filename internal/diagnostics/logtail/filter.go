package logtail

import (
	"slices"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/botnode/botnode/internal/diagnostics/errpattern"
	"github.com/botnode/botnode/internal/hosts/journald"
)

// LeftOut stands in a debug bundle for a text of the bot's.
const LeftOut = "(left out: the bot's own text)"

// WithoutBotsText returns a core that passes on only botnode's own words. What a bot prints, logs or fails with may
// quote its users, and secrets that botnode doesn't know.
func WithoutBotsText(core zapcore.Core) zapcore.Core { return filter{core} }

type filter struct{ zapcore.Core }

// With implements zapcore.Core.
func (f filter) With(fields []zapcore.Field) zapcore.Core { return filter{f.Core.With(fields)} }

// Check implements zapcore.Core.
func (f filter) Check(entry zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if !f.Enabled(entry.Level) || entry.LoggerName == journald.ProgramLogger {
		return checked
	}
	return checked.AddCore(entry, f)
}

// Write implements zapcore.Core.
func (f filter) Write(entry zapcore.Entry, fields []zapcore.Field) error {
	has := func(keys ...string) bool {
		return slices.ContainsFunc(fields, func(field zapcore.Field) bool { return slices.Contains(keys, field.Key) })
	}
	if has("stream") { // a line that a worker has printed
		return nil
	}
	isAboutBotsCode := has("handler", "hook", "job")
	kept := slices.Clone(fields)
	for i, field := range kept {
		isBotsError := field.Key == "error" && isAboutBotsCode
		switch {
		case field.Key == "panic" || field.Key == "custom_id" || isBotsError:
			kept[i] = zap.String(field.Key, LeftOut)
		case field.Type == zapcore.StringType:
			kept[i].String = errpattern.WithoutOutput(field.String, LeftOut)
		}
	}
	return f.Core.Write(entry, kept)
}
