package worker

import (
	"strings"
	"sync"
	"time"
)

const (
	// A tail has tailLines lines of up to tailBytes: enough for a stack.
	tailLines, tailBytes = 150, 1 << 10
	// tailTime is how long before a crash a line may tell of it. A program also prints the errors that it survives.
	tailTime = 2 * time.Second
)

// tail keeps the last lines of a copy's stderr. It is safe for concurrent use.
type tail struct {
	mu    sync.Mutex // guards lines
	lines []tailLine
}

type tailLine struct {
	at   time.Time
	text string
}

func (t *tail) add(text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lines = append(t.lines[max(0, len(t.lines)+1-tailLines):], tailLine{time.Now(), text})
}

// recent returns what was printed within tailTime. hide may be nil.
func (t *tail) recent(hide func(string) string) string {
	t.mu.Lock()
	lines := t.lines
	t.mu.Unlock()
	var out strings.Builder
	for _, l := range lines {
		if time.Since(l.at) > tailTime {
			continue
		}
		if hide != nil {
			l.text = hide(l.text)
		}
		out.WriteString(l.text[:min(len(l.text), tailBytes)] + "\n")
	}
	return out.String()
}
