package start

import (
	"bytes"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/diagnostics/logqueue"
)

// LogConfig holds the values of --log-level and --log-format.
type LogConfig struct {
	LogLevel  zapcore.Level
	LogFormat string
}

// logOptions reads the log's flags. It returns only usage errors.
func logOptions(fs *pflag.FlagSet) (c LogConfig, err error) {
	if c.LogLevel, err = logLevel(input.Text(fs, "log-level")); err != nil {
		return c, err
	}
	c.LogFormat = input.Text(fs, "log-format")
	if c.LogFormat != "json" && c.LogFormat != "console" {
		return c, terminal.Usagef("--log-format: invalid value %q: must be json or console", c.LogFormat)
	}
	return c, nil
}

// LogLevel parses one of the log levels that a node supports.
func logLevel(text string) (zapcore.Level, error) {
	levels := []string{"debug", "info", "warn", "error"}
	level, err := zapcore.ParseLevel(text)
	if err != nil || !slices.Contains(levels, strings.ToLower(text)) {
		return level, terminal.Usagef("--log-level: invalid value %q: must be debug, info, warn or error", text)
	}
	return level, nil
}

// newLogger returns a logger that writes to standard error. hide removes secrets from each line. newLogger also puts a
// queue in front of standard error, so that from now on no write blocks on a slow reader.
func (a *Starter) newLogger(c LogConfig, hide func(string) string) *zap.Logger {
	out := a.ErrOut
	a.queue = &logqueue.Queue{Out: out, Notice: c.droppedLine, Direct: a.Options.Host != nil || isFile(out)}
	a.ErrOut = a.queue
	shown := a.ErrOut
	if terminal.IsTerminal(out) {
		shown = terminal.VisibleJSON{To: shown} // handlers log what users have written
	}
	return c.loggerTo(hidingWriter{terminal.RenamingWriter{Printer: a.Printer, To: shown}, hide})
}

// FlushLog writes the queued log lines to standard error. It is called before the process ends.
func (a *Starter) FlushLog() {
	if a.queue != nil {
		a.queue.Flush()
	}
}

func isFile(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode().IsRegular()
}

// droppedLine returns the line that marks a gap in the log.
func (c LogConfig) droppedLine(lines int) []byte {
	var line bytes.Buffer
	c.LogLevel = zapcore.WarnLevel // logged at any --log-level, because the dropped lines may have been errors
	log := c.loggerTo(&line)
	log.Warn("log lines were dropped here, because standard error didn't take them",
		zap.String("code", "log_dropped"), zap.Int("lines", lines))
	return line.Bytes()
}

func (c LogConfig) loggerTo(out io.Writer) *zap.Logger {
	enc := zap.NewProductionEncoderConfig()
	enc.EncodeTime = zapcore.RFC3339NanoTimeEncoder
	enc.EncodeDuration = zapcore.StringDurationEncoder
	encoder := zapcore.NewJSONEncoder(enc)
	if c.LogFormat == "console" {
		enc.EncodeTime = zapcore.TimeEncoderOfLayout("15:04:05.000")
		enc.EncodeLevel = zapcore.CapitalLevelEncoder
		enc.EncodeName = nil
		encoder = zapcore.NewConsoleEncoder(enc)
	}
	return zap.New(zapcore.NewCore(encoder, zapcore.Lock(zapcore.AddSync(out)), c.LogLevel))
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
