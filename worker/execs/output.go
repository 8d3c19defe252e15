package execs

import (
	"context"
	"sync"
	"time"

	"github.com/botnode/botnode/admin/api"
)

const (
	// maxBuffered bounds the output that waits for its reader, in bytes. Each chunk counts as chunkCost more, so that
	// the bound also holds for the memory and the answer that tiny chunks take.
	maxBuffered = 512 << 10
	chunkCost   = 64
	// pollWait is how long a request waits for output, or for the command to take input.
	pollWait = 2 * time.Second
)

// output holds what an exec has printed, as numbered chunks. It is safe for concurrent use.
type output struct {
	// isShared says that there may be any number of readers, as for a migration. Reading then drops nothing, and a full
	// buffer drops its oldest chunks.
	isShared bool

	mu      sync.Mutex // guards what follows
	chunks  []api.ExecChunk
	first   uint64 // the number of chunks[0]
	size    int    // of chunks, as maxBuffered counts
	end     *api.ExecEnd
	changed chan struct{} // closed and replaced at each change
}

func newOutput(isShared bool) *output {
	return &output{isShared: isShared, changed: make(chan struct{})}
}

// awaitRoom returns when the buffer isn't full, or when ctx ends.
func (o *output) awaitRoom(ctx context.Context) {
	o.await(ctx, func() bool { return o.size < maxBuffered })
}

// await returns when a condition holds, which it checks under the lock, or when ctx ends.
func (o *output) await(ctx context.Context, holds func() bool) {
	for ctx.Err() == nil {
		o.mu.Lock()
		changed := o.changed
		isDone := holds()
		o.mu.Unlock()
		if isDone {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// change calls f under the lock, and wakes all that wait.
func (o *output) change(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
	close(o.changed)
	o.changed = make(chan struct{})
}

// add appends a chunk, and never waits. It keeps data.
func (o *output) add(stream string, data []byte) {
	o.change(func() {
		o.chunks = append(o.chunks, api.ExecChunk{Stream: stream, Data: data})
		o.size += len(data) + chunkCost
		for o.isShared && o.size > maxBuffered {
			o.dropFirst()
		}
	})
}

// dropFirst drops the oldest chunk. The lock is held.
func (o *output) dropFirst() {
	o.size -= len(o.chunks[0].Data) + chunkCost
	o.chunks[0] = api.ExecChunk{}
	o.chunks = o.chunks[1:]
	o.first++
}

// close records how the exec has ended. No chunk follows.
func (o *output) close(end api.ExecEnd) { o.change(func() { o.end = &end }) }

// read returns the chunks from the number after on. With wait, it first waits for news, for pollWait at most.
func (o *output) read(ctx context.Context, after uint64, wait bool) api.ExecOutput {
	next := func() uint64 { return o.first + uint64(len(o.chunks)) }
	o.change(func() {
		for !o.isShared && o.first < min(after, next()) {
			o.dropFirst()
		}
	})
	if wait {
		ctx, cancel := context.WithTimeout(ctx, pollWait)
		defer cancel()
		o.await(ctx, func() bool { return next() > after || o.end != nil })
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	from := min(max(after, o.first), next()) - o.first
	return api.ExecOutput{Chunks: append([]api.ExecChunk{}, o.chunks[from:]...), Next: next(), End: o.end}
}
