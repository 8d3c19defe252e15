package story

import (
	"encoding/binary"
	"sync"
	"time"
)

const (
	// flushAfter is how long a record waits for others to share its block.
	flushAfter = time.Second
	// maxQueue bounds the bytes of a class that wait to be written.
	maxQueue = 8 << 20
	// earlyFlush is the number of bytes that are written without waiting for more.
	earlyFlush = 256 << 10
	// maxRecord bounds a record's encoding.
	maxRecord = 1 << 20
)

// queue holds encoded records until they are written.
type queue struct {
	filled chan struct{} // capacity 1: a first record has come
	large  chan struct{} // capacity 1: earlyFlush is reached

	mu      sync.Mutex // guards the rest
	waiting [classes][]byte
	dropped []Gap
}

func (q *queue) add(r *Record, c class) {
	q.mu.Lock()
	defer q.mu.Unlock()
	b := q.waiting[c]
	start := len(b)
	if start == 0 {
		signal(q.filled)
	}
	if start < maxQueue {
		b = appendRecord(append(b, 0, 0, 0, 0), r)
	}
	size := len(b) - start - lengthSize
	if size < 0 || size > maxRecord {
		at := r.Event.At.Round(0)
		q.dropped = addGap(q.dropped, Gap{From: at, Until: at, Cause: Overflow, SeenOnly: c == seen})
		return
	}
	binary.LittleEndian.PutUint32(b[start:], uint32(size))
	q.waiting[c] = b
	if len(b) >= earlyFlush {
		signal(q.large)
	}
}

// take returns the waiting records, and the gaps of the records that were dropped. spare is the result of an earlier
// call, whose buffers the queue reuses.
func (q *queue) take(spare [classes][]byte) (waiting [classes][]byte, dropped []Gap) {
	for c, b := range spare {
		spare[c] = b[:0]
		if cap(b) > 2*earlyFlush {
			spare[c] = nil
		}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	waiting = q.waiting
	dropped = q.dropped
	q.waiting = spare
	q.dropped = nil
	return waiting, dropped
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
