package membership

import (
	"bytes"
	"log"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
)

// logWriter passes memberlist's log lines to zap, as one constant message with the line's text in a field. Lines are
// logged at debug level, since memberlist warns about transient things such as a dead peer or a late ping.
//
// Two kinds of line matter. Persistent UDP failures become a warning for the operator. Suspicions that a peer has
// failed, which memberlist reports only in its log, are passed to the function suspect.
type logWriter struct {
	log      *zap.Logger
	suspect  func(name string)
	mute     func() bool // true while closing, when every send fails
	throttle *logthrottle.Log[string]

	mu      sync.Mutex // guards what follows
	blocked int        // failed UDP probes in the window that began at since
	since   time.Time
}

// blockedLines is how many probes must fail within a minute before the network is blamed, rather than a busy machine.
const blockedLines = 5

func (w *logWriter) logger() *log.Logger { return log.New(w, "", 0) }

// Write takes one line.
func (w *logWriter) Write(p []byte) (int, error) {
	level, text := splitLine(string(bytes.TrimSpace(p)))
	if name, ok := suspected(text); ok {
		w.suspect(name)
	}
	if w.mute() {
		return len(p), nil
	}
	if strings.Contains(text, "UDP probes failed") && w.isBlocked(time.Now()) {
		at := logthrottle.Now()
		w.throttle.Add("udp", func(times int) {
			w.log.Warn("gossip reaches a node over TCP but not UDP: open the cluster port for both protocols",
				zap.String("code", "gossip"), zap.String("detail", text), zap.Int("times", times), at)
		})
		return len(p), nil
	}
	w.log.Debug("gossip", zap.String("level_there", level), zap.String("detail", text))
	return len(p), nil
}

// isBlocked counts a failed probe, and reports whether blockedLines is reached.
func (w *logWriter) isBlocked(now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now.Sub(w.since) > logthrottle.Every {
		w.since = now
		w.blocked = 0
	}
	w.blocked++
	return w.blocked >= blockedLines
}

// splitLine takes "[WARN] memberlist: text" apart.
func splitLine(s string) (level, text string) {
	if rest, ok := strings.CutPrefix(s, "["); ok {
		if l, t, ok := strings.Cut(rest, "] "); ok {
			level = l
			s = t
		}
	}
	return level, strings.TrimPrefix(s, "memberlist: ")
}

// suspected parses the line in which memberlist reports that this node suspects a peer.
func suspected(text string) (name string, ok bool) {
	rest, ok := strings.CutPrefix(text, "Suspect ")
	if !ok {
		return "", false
	}
	name, _, ok = strings.Cut(rest, " has failed")
	return name, ok
}
