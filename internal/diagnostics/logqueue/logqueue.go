// Package logqueue buffers log lines on their way to a reader, such as a pipe, so that a slow or absent reader never
// blocks the code that logs.
package logqueue

import (
	"bytes"
	"io"
	"sync"
	"time"
)

const (
	// maxWaiting is the most bytes of lines that may wait. Beyond it the oldest lines are dropped, because the newest
	// lines say why a process ends.
	maxWaiting = 4 << 20
	// maxWrite is what Linux writes to a pipe in one piece, so that the lines of several processes don't mix.
	maxWrite = 4096
	// Flush waits up to flushTime for all lines. If some remain, it drops all but the last lastBytes, and waits up to
	// flushTime again.
	flushTime, lastBytes = 2 * time.Second, 32 << 10
)

// Queue is a writer of whole lines. It has a goroutine only while lines wait.
type Queue struct {
	// Out receives the lines.
	Out io.Writer
	// Notice returns the line that stands for lines that were dropped.
	Notice func(lines int) []byte
	// Direct is for an Out that never waits for a reader, such as a file. Write then writes to Out before it returns,
	// so that the lines before a crash aren't lost.
	Direct bool

	mu            sync.Mutex // guards what follows
	waiting       bytes.Buffer
	drained       chan struct{} // closed when drain ends; nil while it doesn't run
	dropped, told int           // the lines that were dropped, and those of them that a Notice has reported
}

// Write implements io.Writer. It never fails.
func (q *Queue) Write(lines []byte) (int, error) {
	q.mu.Lock()
	q.trim(max(0, maxWaiting-len(lines)))
	q.waiting.Write(lines)
	idle := q.drained == nil
	if idle {
		q.drained = make(chan struct{})
	}
	q.mu.Unlock()
	switch {
	case idle && q.Direct:
		q.drain()
	case idle:
		go q.drain()
	}
	return len(lines), nil
}

// Dropped counts the lines that found no room, or that Out has refused.
func (q *Queue) Dropped() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dropped
}

// Flush waits a short time for the lines to be written. If the reader is too slow for all, it skips to the last ones.
func (q *Queue) Flush() {
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	if drained == nil {
		return
	}
	for range 2 {
		select {
		case <-drained:
			return
		case <-time.After(flushTime):
		}
		q.mu.Lock()
		q.trim(lastBytes)
		q.mu.Unlock()
	}
}

// trim drops the oldest lines until at most size bytes wait. The caller holds mu.
func (q *Queue) trim(size int) {
	for q.waiting.Len() > size {
		q.waiting.Next(q.firstLine())
		q.dropped++
	}
}

// firstLine returns the length of the oldest line. The caller holds mu.
func (q *Queue) firstLine() int {
	if end := bytes.IndexByte(q.waiting.Bytes(), '\n'); end >= 0 {
		return end + 1
	}
	return q.waiting.Len()
}

// drain writes until no line waits.
func (q *Queue) drain() {
	for {
		text, lines, missing := q.take()
		if lines == 0 {
			return
		}
		if missing > 0 {
			text = append(q.Notice(missing), text...)
		}
		_, err := q.Out.Write(text)
		q.mu.Lock()
		if err != nil {
			q.dropped += lines
		} else {
			q.told += missing
		}
		q.mu.Unlock()
	}
}

// take removes the next lines from the queue, as many as fit into one write. missing is the number of lines that were
// dropped before them. If take returns no lines, drain has to end.
func (q *Queue) take() (text []byte, lines, missing int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for q.waiting.Len() > 0 {
		if lines > 0 && len(text)+q.firstLine() > maxWrite {
			break // a first line is taken however long it is
		}
		text = append(text, q.waiting.Next(q.firstLine())...)
		lines++
	}
	if lines == 0 {
		close(q.drained)
		q.drained = nil
	}
	return text, lines, q.dropped - q.told
}
