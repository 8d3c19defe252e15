package botnodetest

import (
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/botnode/botnode/internal/author/transcript"
)

// keptLines bounds the lines of the log that are kept.
const keptLines = 10_000

// line is a line of a report.
type line struct {
	at   time.Time
	text string
}

// logBuffer keeps what the nodes have logged, for a report.
type logBuffer struct {
	all bool // also keep what isn't about the bot

	mu    sync.Mutex // guards what follows
	lines []line
}

// logger returns a node's logger, which writes to b.
func (b *logBuffer) logger(string) *zap.Logger {
	enc := zap.NewDevelopmentEncoderConfig()
	enc.TimeKey = ""
	enc.NameKey = ""
	enc.ConsoleSeparator = " "
	return zap.New(&logCore{zapcore.InfoLevel, b, zapcore.NewConsoleEncoder(enc), nil})
}

func (b *logBuffer) add(l line) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lines = append(tail(b.lines, keptLines-1), l)
}

func (b *logBuffer) kept() []line {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.lines)
}

// logCore writes to a logBuffer.
type logCore struct {
	zapcore.LevelEnabler
	buffer  *logBuffer
	encoder zapcore.Encoder
	fields  []zapcore.Field
}

// With implements zapcore.Core, as do the methods that follow.
func (c *logCore) With(fields []zapcore.Field) zapcore.Core {
	return &logCore{c.LevelEnabler, c.buffer, c.encoder, slices.Concat(c.fields, fields)}
}

// Check accepts the entries whose level is enabled.
func (c *logCore) Check(e zapcore.Entry, to *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if c.Enabled(e.Level) {
		return to.AddCore(e, c)
	}
	return to
}

// Write keeps an entry if the report is to show it.
func (c *logCore) Write(e zapcore.Entry, fields []zapcore.Field) error {
	fields = slices.Concat(c.fields, fields)
	if !c.buffer.all {
		if !aboutBot(e, fields) {
			return nil
		}
		e, fields = transcript.Log(e, fields)
	}
	text, err := c.encoder.EncodeEntry(e, fields)
	if err != nil {
		return err
	}
	defer text.Free()
	c.buffer.add(line{e.Time, "log: " + strings.TrimSpace(text.String())})
	return nil
}

// Sync has nothing to do.
func (*logCore) Sync() error { return nil }

// aboutBot reports whether an entry is about a handler, is a problem with a code, or comes from the bot's own code.
func aboutBot(e zapcore.Entry, fields []zapcore.Field) bool {
	return slices.ContainsFunc(fields, func(f zapcore.Field) bool {
		isProblem := f.Key == "code" && e.Level >= zapcore.WarnLevel
		return f.Key == "handler" || isProblem
	}) || throughSlog()
}

// throughSlog reports whether the caller logs through package slog, which only the bot's own code does. It looks at the
// call stack, because nothing in a log entry tells the line of a botnode.Task from a line of the node.
func throughSlog() bool {
	var stack [12]uintptr
	frames := runtime.CallersFrames(stack[:runtime.Callers(0, stack[:])])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		if strings.HasPrefix(frame.Function, "log/slog.") {
			return true
		}
	}
	return false
}
