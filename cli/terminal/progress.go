package terminal

import (
	"fmt"
	"io"
	"sync"
	"time"
)

// Progress shows how far a long command is: after a second, and then at intervals that grow to ten seconds.
type Progress struct {
	out io.Writer

	mu    sync.Mutex // guards what follows
	every time.Duration
	last  time.Time
}

// NewProgress returns a Progress that prints at most once a second.
func NewProgress(out io.Writer) *Progress {
	return &Progress{out: out, every: time.Second, last: time.Now()}
}

// Printf prints a line if one is due. It is safe for concurrent use.
func (p *Progress) Printf(format string, args ...any) {
	p.mu.Lock()
	due := time.Since(p.last) >= p.every
	if due {
		p.last = time.Now()
		p.every = min(p.every*5/4, 10*time.Second)
	}
	p.mu.Unlock()
	if due {
		_, _ = fmt.Fprintf(p.out, format, args...)
	}
}
