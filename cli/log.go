package cli

import (
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// logConfig is what the flags say of the log.
type logConfig struct {
	logLevel  zapcore.Level
	logFormat string
}

// logOptions reads the log's flags. It returns only usage errors.
func logOptions(fs *pflag.FlagSet) (c logConfig, err error) {
	if c.logLevel, err = logLevel(text(fs, "log-level")); err != nil {
		return c, err
	}
	c.logFormat = text(fs, "log-format")
	if c.logFormat != "json" && c.logFormat != "console" {
		return c, usagef("--log-format: invalid value %q: must be json or console", c.logFormat)
	}
	return c, nil
}

// logLevel parses one of the log levels that a node supports.
func logLevel(text string) (zapcore.Level, error) {
	levels := []string{"debug", "info", "warn", "error"}
	level, err := zapcore.ParseLevel(text)
	if err != nil || !slices.Contains(levels, strings.ToLower(text)) {
		return level, usagef("--log-level: invalid value %q: must be debug, info, warn or error", text)
	}
	return level, nil
}

// newLogger makes a log that goes to standard error and to tail, without what hide removes.
func (c logConfig) newLogger(p *printer, tail io.Writer, hide func(string) string) *zap.Logger {
	enc := zap.NewProductionEncoderConfig()
	enc.EncodeTime = zapcore.RFC3339NanoTimeEncoder
	enc.EncodeDuration = zapcore.StringDurationEncoder
	encoder := zapcore.NewJSONEncoder(enc)
	if c.logFormat == "console" {
		enc.EncodeTime = zapcore.TimeEncoderOfLayout("15:04:05.000")
		enc.EncodeLevel = zapcore.CapitalLevelEncoder
		enc.EncodeName = nil
		encoder = zapcore.NewConsoleEncoder(enc)
	}
	shown := p.errOut
	if isTerminal(shown) {
		shown = visibleJSON{shown} // handlers log what users have written
	}
	out := hidingWriter{io.MultiWriter(tail, renamingWriter{p, shown}), hide}
	return zap.New(zapcore.NewCore(encoder, zapcore.Lock(zapcore.AddSync(out)), c.logLevel))
}

// hidingWriter removes secrets from the lines of a log.
type hidingWriter struct {
	w    io.Writer
	hide func(string) string
}

// Write implements io.Writer.
func (w hidingWriter) Write(line []byte) (int, error) {
	_, err := io.WriteString(w.w, w.hide(string(line)))
	return len(line), err
}
