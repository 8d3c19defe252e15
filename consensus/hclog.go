package consensus

import (
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
)

// hcLogger passes raft's log messages to zap: the message stays constant, and the arguments become fields.
type hcLogger struct {
	hclog.Logger // silent: for methods that the libraries don't call
	log          *zap.Logger
	args         []any
	// closing demotes all messages to debug level: raft complains about the connections that a closing node ends on
	// purpose.
	closing *atomic.Bool
	// throttle collapses repeated messages, which raft logs for as long as it lacks a majority.
	throttle *logthrottle.Log[string]
}

// demoted lists the messages that are logged at debug level, because they repeat while a peer or the majority is down.
// Other code warns about that once: the code that detects a node's death, and the node that finds no leader.
var demoted = map[string]bool{
	"heartbeat timeout reached, starting election":             true,
	"Election timeout reached, restarting election":            true,
	"entering candidate state":                                 true,
	"entering follower state":                                  true,
	"pre-vote successful, starting election":                   true,
	"pre-vote campaign failed, waiting for election timeout":   true,
	"duplicate requestVote for same term":                      true,
	"duplicate requestVote from":                               true,
	"failed to contact":                                        true,
	"failed to heartbeat to":                                   true,
	"failed to appendEntries to":                               true,
	"failed to make requestVote RPC":                           true,
	"failed to decode incoming command":                        true,
	"failed to flush response":                                 true,
	"unable to get address for server, using fallback address": true,
}

func newHCLogger(l *zap.Logger) *hcLogger {
	return &hcLogger{
		Logger: hclog.NewNullLogger(), log: l.Named("raft"), closing: new(atomic.Bool),
		throttle: new(logthrottle.Log[string]),
	}
}

// Log writes one message. Raft's warnings are logged at info level: operators can't act on them.
func (h *hcLogger) Log(level hclog.Level, msg string, args ...any) {
	zl := zapLevel(level)
	if h.closing.Load() || demoted[msg] || zl == zapcore.DebugLevel {
		if ce := h.log.Check(zapcore.DebugLevel, msg); ce != nil {
			ce.Write(append(fields(h.args), fields(args)...)...)
		}
		return
	}
	facts := append(fields(h.args), fields(args)...)
	h.throttle.Add(msg, func(times int) { h.log.Log(zl, msg, append(facts, zap.Int("times", times))...) })
}

// close flushes the pending messages, and demotes all later ones.
func (h *hcLogger) close() {
	h.closing.Store(true)
	h.throttle.Close()
}

func zapLevel(level hclog.Level) zapcore.Level {
	switch level {
	case hclog.Error:
		return zapcore.ErrorLevel
	case hclog.Warn, hclog.Info:
		return zapcore.InfoLevel
	default:
		return zapcore.DebugLevel
	}
}

func fields(args []any) []zap.Field {
	out := make([]zap.Field, 0, len(args)/2+1)
	for i := 0; i < len(args); i += 2 {
		if i+1 == len(args) {
			return append(out, zap.Any("extra", args[i]))
		}
		key, ok := args[i].(string)
		if !ok {
			key = fmt.Sprint(args[i])
		}
		if key == "node" { // every line already has a "node" field for the node that logs it
			key = "raft_node"
		}
		out = append(out, field(key, args[i+1]))
	}
	return out
}

func field(key string, value any) zap.Field {
	if f, ok := value.(hclog.Format); ok && len(f) > 0 {
		if layout, isString := f[0].(string); isString {
			return zap.String(key, fmt.Sprintf(layout, f[1:]...))
		}
	}
	if s, ok := value.(fmt.Stringer); ok {
		return zap.Stringer(key, s)
	}
	return zap.Any(key, value)
}

// Trace writes at debug level: zap has none below it.
func (h *hcLogger) Trace(msg string, args ...any) { h.Log(hclog.Trace, msg, args...) }

// Debug writes at debug level.
func (h *hcLogger) Debug(msg string, args ...any) { h.Log(hclog.Debug, msg, args...) }

// Info writes at info level.
func (h *hcLogger) Info(msg string, args ...any) { h.Log(hclog.Info, msg, args...) }

// Warn writes at info level: see Log.
func (h *hcLogger) Warn(msg string, args ...any) { h.Log(hclog.Warn, msg, args...) }

// Error writes at error level.
func (h *hcLogger) Error(msg string, args ...any) { h.Log(hclog.Error, msg, args...) }

// With returns a logger that adds args to each message.
func (h *hcLogger) With(args ...any) hclog.Logger {
	c := *h
	c.args = append(append([]any(nil), h.args...), args...)
	return &c
}

// Named returns a logger with name appended.
func (h *hcLogger) Named(name string) hclog.Logger {
	c := *h
	c.log = h.log.Named(name)
	return &c
}
