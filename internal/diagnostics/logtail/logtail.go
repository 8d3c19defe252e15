// Package logtail keeps the end of a log in memory, so that a node can include it in diagnostics
// wherever the log itself goes.
package logtail

import (
	"bytes"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
)

// Tail holds the most recent lines written to it, up to a limit in bytes. Each Write must pass
// whole lines.
type Tail struct {
	limit int

	mu      sync.Mutex // guards what follows
	cleared time.Time
	text    []byte // at most twice the limit, so that it is seldom moved
}

// New returns an empty Tail that keeps limit bytes.
func New(limit int) *Tail { return &Tail{limit: limit} }

// Write implements io.Writer. It never fails.
func (t *Tail) Write(lines []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.cleared) < 2*logthrottle.Every && bytes.Contains(lines, []byte(logthrottle.LastKey)) {
		return len(lines), nil
	}
	t.text = append(t.text, lines...)
	if len(t.text) > 2*t.limit {
		t.text = append(make([]byte, 0, 2*t.limit), newest(t.text, t.limit)...)
	}
	return len(lines), nil
}

// Clear drops all lines. Package logthrottle may still be holding back lines about earlier events, so for a while Write
// drops throttled lines too.
func (t *Tail) Clear() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = nil
	t.cleared = time.Now()
}

// Sync implements zapcore.WriteSyncer.
func (*Tail) Sync() error { return nil }

// Text returns a copy of what is held.
func (t *Tail) Text() []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(newest(t.text, t.limit))
}

// newest returns the whole lines within the last bytes of a text.
func newest(text []byte, limit int) []byte {
	if len(text) <= limit {
		return text
	}
	cut := len(text) - limit
	if text[cut-1] == '\n' {
		return text[cut:]
	}
	_, rest, _ := bytes.Cut(text[cut:], []byte("\n"))
	return rest
}
